#include "workload/sampler.h"

#include <algorithm>
#include <utility>

#include "workload/scrub.h"

namespace syzygy::workload {
namespace {

std::optional<Use> use_among(const std::vector<RemovalUses>& removals, const Mentions& mentions) {
  for (const RemovalUses& uses : removals) {
    if (auto route = uses.used_by(mentions)) return Use{uses.removal().description, std::move(*route)};
  }
  return std::nullopt;
}

Use counted_as(Use use, const std::string& label, const StatementEntry& entry, const StatisticsReading& reading) {
  use.statement = label.empty() ? "(text lost)" : label;
  use.role = entry.role;
  use.calls = entry.calls;
  use.stamp = entry.stamp;
  use.reset = reset_command(reading.schema, entry.id);
  return use;
}

Mentions mentions_of_session(const SessionStatement& session) {
  Mentions mentions = mentions_of(session.text);
  for (const std::string& relation : session.locked) {
    mentions.relations.insert(relation);
    mentions.columns.insert({relation, ""});
  }
  return mentions;
}

}  // namespace

UsageSampler::UsageSampler(std::vector<ServerStatistics> servers) {
  for (ServerStatistics& statistics : servers) servers_.push_back({std::move(statistics)});
}

Result<StatisticsReading> UsageSampler::read(Server& server) {
  auto reading = SYZYGY_TRY(server.statistics.read());
  std::erase_if(server.texts, [&](const auto& known) { return !reading.entries.contains(known.first); });
  std::vector<std::string> added;
  for (const auto& [key, entry] : reading.entries) {
    // An entry whose count has fallen was removed and created again, with the text of its next call.
    const auto known = server.texts.find(key);
    if (known == server.texts.end() || entry.calls < known->second.calls) added.push_back(key);
  }
  const auto texts = SYZYGY_TRY(server.statistics.texts(added));
  for (const std::string& key : added) {
    Text& known = server.texts[key];
    if (const auto text = texts.find(key); text != texts.end()) {
      known = {.label = scrubbed_label(text->second),
               .shape = shape_of(text->second),
               .mentions = mentions_of(text->second),
               .predates_watch = !server.read_at,
               .recorded = server.read_at.value_or(Instant{}),
               .was_counted = known.was_counted};
    }
  }
  for (const auto& [key, entry] : reading.entries) {
    Text& known = server.texts[key];
    known.called = std::exchange(known.stamp, entry.stamp) != entry.stamp && server.read_at;
    known.calls = entry.calls;
    known.recorded = std::max(known.recorded, entry.since);
  }
  server.read_at = reading.at;
  return reading;
}

Result<void> UsageSampler::read_catalog(const PlanRemovals& plan) {
  db::Driver& db = servers_.front().statistics.driver();
  auto catalog = db.dependency_graph();
  if (!catalog) return std::unexpected(db::to_error(catalog.error(), db, "read the catalog"));
  uses_.clear();
  for (const StepRemovals& step : plan.steps) {
    std::vector<RemovalUses>& of_step = uses_.emplace_back();
    for (const Removal& removal : step.removals) of_step.emplace_back(removal, step.redefined, *catalog);
  }
  catalog_ = std::move(*catalog);
  return {};
}

void UsageSampler::add_entries(Server& server, const StatisticsReading& reading, const PlanRemovals& plan,
                               std::vector<Sample>& samples) const {
  std::set<std::string> temporary;
  for (const auto& [key, text] : server.texts) {
    temporary.insert(text.mentions.created.begin(), text.mentions.created.end());
  }
  for (const auto& [key, entry] : reading.entries) {
    Text& text = server.texts.at(key);
    const bool own = text.mentions.internal || (entry.role == reading.role && plan.shapes.contains(text.shape));
    // In a function's statement, variables look like missing columns.
    const bool may_be_outdated = text.predates_watch && entry.top_level;
    Mentions today = text.called && !plan.renames.empty() ? text.mentions : Mentions{};
    const bool renamed = add_later_names(plan.renames, text.recorded, today);
    const auto is_unidentified = [&](const RemovalUses& uses) {
      return text.label.empty() || (renamed && uses.used_by(today)) ||
             (may_be_outdated && uses.may_be_renamed_in(text.mentions, *catalog_, temporary));
    };
    for (std::size_t step = 0; step < samples.size(); ++step) {
      ServerSample& sample = samples[step].servers.back();
      const std::vector<RemovalUses>& removals = uses_[step];
      if (auto use = own ? std::nullopt : use_among(removals, text.mentions)) {
        sample.counted[key] = counted_as(std::move(*use), text.label, entry, reading);
        text.was_counted = true;
        continue;
      }
      if (text.was_counted) sample.unrelated.insert(key);
      if (own || !text.called) continue;
      if (const auto found = std::ranges::find_if(removals, is_unidentified); found != removals.end()) {
        sample.unidentified.push_back(counted_as({found->removal().description}, text.label, entry, reading));
      }
    }
  }
}

void UsageSampler::add_sessions(const StatisticsReading& reading, std::vector<Sample>& samples) const {
  for (const SessionStatement& session : reading.sessions) {
    const Mentions mentions = mentions_of_session(session);
    for (std::size_t step = 0; step < samples.size() && !mentions.internal; ++step) {
      auto use = use_among(uses_[step], mentions);
      if (!use) continue;
      use->statement = scrubbed_label(session.text);
      use->role = session.role;
      samples[step].servers.back().running.push_back(std::move(*use));
    }
  }
}

std::vector<Sample> UsageSampler::sample(const PlanRemovals& plan, bool renew_catalog) {
  std::vector<Result<StatisticsReading>> readings;
  for (Server& server : servers_) readings.push_back(read(server));
  // After the statistics, so that it has every table that they name.
  if (renew_catalog) catalog_.reset();
  if (!catalog_ && readings.front()) {
    if (auto done = read_catalog(plan); !done) readings.front() = std::unexpected(done.error());
  }
  std::vector<Sample> samples(plan.steps.size());
  std::vector<const StatisticsReading*> readable;
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    const Result<StatisticsReading>& reading = catalog_ ? readings[i] : readings.front();
    ServerSample server{.server = servers_[i].statistics.describe()};
    if (reading) {
      server.epoch = reading->instance + " " + reading->last_reset;
      server.evictions = reading->evictions;
    } else {
      server.error = reading.error().message;
    }
    for (Sample& each : samples) each.servers.push_back(server);
    if (!reading) continue;
    readable.push_back(&*reading);
    add_entries(servers_[i], *reading, plan, samples);
    add_sessions(*reading, samples);
  }
  if (readable.size() < servers_.size()) return samples;
  const std::string unnamed = unnamed_replicas(readable);
  for (Sample& each : samples) each.unnamed_replicas = unnamed;
  return samples;
}

}  // namespace syzygy::workload
