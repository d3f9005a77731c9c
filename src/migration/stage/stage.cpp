#include "migration/stage/stage.h"

#include <algorithm>

#include "migration/effects/operation_traits.h"
#include "migration/source/files.h"
#include "migration/source/order.h"
#include "migration/sql/analysis/deduplication.h"
#include "migration/sql/builtins.h"
#include "migration/stage/context.h"
#include "migration/stage/deduplicated_stage.h"

namespace syzygy::migration {
namespace {

struct Configured {
  std::optional<Stage> stage;
  std::string by;  // "group river"; empty if by id or for all
};

std::optional<Stage> of_id(const std::map<std::string, Stage>& exact, const Migration& migration) {
  for (const auto& [name, stage] : exact) {
    if (names_migration(name, migration)) return stage;
  }
  return std::nullopt;
}

// The stage configured for the file's group, or else for all migrations.
Result<Configured> configured(std::optional<Stage> StageGroup::* of_group, const std::optional<Stage>& all,
                              const StepId& id, const Script& script, const StageRules& rules) {
  const StageGroup* found = nullptr;
  for (const StageGroup& group : rules.groups) {
    const auto names_it = [&](const std::string& pattern) { return names_file(pattern, script.path); };
    if (!(group.*of_group) || std::ranges::none_of(group.files, names_it)) continue;
    if (found != nullptr && found->*of_group != group.*of_group) {
      return failure(
          ErrorCode::kInvalidArgument, "STAGE_GROUPS_DISAGREE",
          script.path + " matches two groups in syzygy.toml, [stages.group." + found->name + "] and [stages.group." +
              group.name +
              "], with different stages; remove it from one of them, or set its stage directly ([stages.override] \"" +
              id.value + "\" = ...)",
          {{"id", id.value}, {"file", script.path}});
    }
    found = &group;
  }
  if (found == nullptr) return Configured{all, ""};
  return Configured{found->*of_group, "group " + found->name};
}

// A statement that determines a stage, and how many similar ones it represents.
struct Spoken {
  std::size_t index = 0;
  std::size_t times = 1;
};

// The statements that are not neutral, by their verdict.
struct Sides {
  Sides(const std::vector<ClassifiedStatement>& classified, const std::vector<std::size_t>& times) {
    for (std::size_t i = 0; i < classified.size(); ++i) {
      const Verdict verdict = classified[i].whole.verdict;
      auto& side = verdict == Verdict::kPreDeploy ? pre : verdict == Verdict::kPostDeploy ? post : unclear;
      if (verdict != Verdict::kNeutral) side.push_back({i, times.empty() ? 1 : times[i]});
    }
  }
  [[nodiscard]] bool agree() const { return unclear.empty() && (pre.empty() || post.empty()); }

  std::vector<Spoken> pre;
  std::vector<Spoken> post;
  std::vector<Spoken> unclear;
};

}  // namespace

Stage inverse(Stage stage) {
  switch (stage) {
    case Stage::kPreDeploy:
      return Stage::kPostDeploy;
    case Stage::kPostDeploy:
      return Stage::kPreDeploy;
    case Stage::kUnknown:
      return Stage::kUnknown;
  }
  return Stage::kUnknown;
}

bool names_migration(std::string_view key, const Migration& migration) {
  const std::string_view id = migration.id.value;
  if (compare_ids(key, id) == 0) return true;
  if (!migration.number.empty() && (key == migration.script || key == long_id(migration).value)) return true;
  if (migration.repeatable && key == id.substr(0, id.find('@'))) return true;  // all versions share one name
  const std::string_view path = migration.up.path;
  const std::string_view file = path.substr(path.rfind('/') + 1);
  if (key == file) return true;
  const auto without = [](std::string_view name, std::string_view ending) {
    return name.ends_with(ending) ? name.substr(0, name.size() - ending.size()) : name;
  };
  const std::string_view name = without(without(key, ".sql"), ".up");
  if (name == without(without(file, ".sql"), ".up")) return true;
  return !migration.name.empty() && compare_ids(name, std::string(id) + "_" + migration.name) == 0;
}

std::string_view to_string(StageSource source) {
  switch (source) {
    case StageSource::kMarker:
      return "given";
    case StageSource::kOverride:
    case StageSource::kSetting:
      return "configured";
    case StageSource::kBeforeStages:
      return "older than the use of stages";
    case StageSource::kStatements:
    case StageSource::kContext:
      return "inferred";
    case StageSource::kFallback:
      return "configured as a fallback";
    case StageSource::kInverse:
      return "the inverse of the migration's own";
    case StageSource::kNoStatements:
      return "none: no statements";
    case StageSource::kUnknown:
      return "unknown";
  }
  return "inferred";
}

namespace {

StageDecision for_either_stage(StageSource source, std::string why) {
  return {.stage = Stage::kPreDeploy, .source = source, .why = std::move(why), .suits_either_stage = true};
}

StageDecision unknown(std::string why, Error question) {
  return StageDecision{Stage::kUnknown, StageSource::kUnknown, std::move(why), std::move(question)};
}

// The decision that does not depend on what the statements do; nullopt if they have to be read.
std::optional<StageDecision> declared_stage(const Migration& migration, const Script& script, bool has_statements,
                                            const StageRules& rules) {
  const StepId& id = migration.id;
  const std::optional<std::string>& tool_reason = script.captured.tool_reason;
  if (!has_statements && !tool_reason) return for_either_stage(StageSource::kNoStatements, "no statements");
  if (script.stage) {
    return StageDecision{*script.stage, StageSource::kMarker,
                         "given in " + script.path + ":" + std::to_string(script.stage_line)};
  }
  if (const auto stage = of_id(rules.overrides, migration)) {
    return StageDecision{*stage, StageSource::kOverride, "given in the configuration"};
  }
  if (!rules.after.empty() && !migration.repeatable &&
      compare_versions(id.value, rules.after, migration.text_order) <= 0) {
    return StageDecision{Stage::kPreDeploy, StageSource::kBeforeStages, "stages_after is " + rules.after};
  }
  const auto overridden = configured(&StageGroup::override_all, rules.override_all, id, script, rules);
  if (!overridden) return unknown("two groups of syzygy.toml give it different stages", overridden.error());
  if (overridden->stage) {
    return StageDecision{*overridden->stage, StageSource::kOverride,
                         "given in the configuration" + (overridden->by.empty() ? "" : ", " + overridden->by)};
  }

  if (tool_reason) {
    const std::string summary = "migration " + id.value + " is a tool step" +
                                (tool_reason->empty() ? "" : " " + *tool_reason) + ", so its stage cannot be inferred";
    return unknown("it is a tool step",
                   failure(ErrorCode::kFailedPrecondition, "STAGE_AMBIGUOUS",
                           script.path + ":1: " + summary +
                               ". Add -- syzygy:stage pre_deploy if the old release keeps working after it, and "
                               "otherwise -- syzygy:stage post_deploy",
                           {{"id", id.value}, {"file", script.path}, {"line", "1"}, {"summary", summary}})
                       .error());
  }
  if (script.backfill) {
    return StageDecision{Stage::kPostDeploy, StageSource::kMarker,
                         "the default for -- syzygy:backfill in " + script.path};
  }

  return std::nullopt;
}

// A fallback applies to conflicting and ambiguous statements. Nullopt if the configuration has none.
std::optional<StageDecision> fallback_stage(const Migration& migration, const Script& script, const Sides& sides,
                                            const StageRules& rules) {
  auto fallback = configured(&StageGroup::fallback_all, rules.fallback_all, migration.id, script, rules);
  if (const auto stage = of_id(rules.fallbacks, migration)) fallback = Configured{stage, ""};
  if (!fallback) return unknown("two groups of syzygy.toml give it different stages", fallback.error());
  if (!fallback->stage) return std::nullopt;
  return StageDecision{
      *fallback->stage, StageSource::kFallback,
      "the configuration's fallback" + (fallback->by.empty() ? "" : " of " + fallback->by) +
          (sides.pre.empty() || sides.post.empty() ? ", because the stage cannot be inferred"
                                                   : ", because the statements belong to both stages")};
}

// In the plan hash of 0.8.0, a call of such a function is ambiguous, so the configuration may decide the stage.
std::optional<StageDecision> stage_of_rare_builtins(const Migration& migration, const Script& script,
                                                    const std::vector<Analysis>& analyses, const Sides& sides,
                                                    const StageRules& rules) {
  std::optional<StageDecision> decision;
  for (const Analysis& analysis : analyses) {
    if (!calls_rare_builtin(analysis)) continue;
    for (const std::string& name : analysis.rare_builtins) {
      const auto given = rules.functions.find(name);
      if (given == rules.functions.end()) return fallback_stage(migration, script, sides, rules);
      const bool agrees = (given->second == Stage::kPreDeploy ? sides.post : sides.pre).empty();
      if (!agrees) return fallback_stage(migration, script, sides, rules);
      decision = StageDecision{given->second, StageSource::kSetting,
                               "configured: calls " + name + ", whose stage is set by [stages.function]"};
    }
  }
  return decision;
}

// Words a decision from one classification of the statements.
struct StageReading {
  const Script& script;
  const std::vector<Statement>& statements;
  const std::vector<Analysis>& analyses;
  const std::vector<ClassifiedStatement>& classified;
  Sides sides;

  [[nodiscard]] Place place_of(const Spoken& one) const {
    return place_in(statements[one.index], analyses[one.index].stopped_at);
  }
  [[nodiscard]] std::string place(const Spoken& one) const { return at(script.path, place_of(one)); }

  // The reason is the first statement that the context explains, or else the first that has a stage.
  [[nodiscard]] StageDecision agreed(const StageReading& alone, StageSource source) const {
    const std::string how = std::string(to_string(source)) + ": ";
    const std::vector<Spoken>& side = sides.post.empty() ? sides.pre : sides.post;
    if (side.empty()) return for_either_stage(source, how + "nothing in it affects running code");
    const auto explained = std::ranges::find_if(
        side, [&](const Spoken& one) { return classified[one.index].whole != alone.classified[one.index].whole; });
    const Spoken& by = explained != side.end() ? *explained : side.front();
    return StageDecision{sides.post.empty() ? Stage::kPreDeploy : Stage::kPostDeploy, source,
                         how + classified[by.index].whole.why + " (" + place(by) + ")"};
  }

  // Lists the statements of one stage with their locations.
  [[nodiscard]] std::string all_of(const std::vector<Spoken>& side) const {
    constexpr std::size_t kNamedMax = ReadStatements::kKeptMax;
    std::string text;
    std::size_t all = 0;
    for (std::size_t i = 0; i < side.size(); ++i) {
      all += side[i].times;
      if (i < kNamedMax) text += (i == 0 ? "" : ", ") + place(side[i]) + " " + classified[side[i].index].whole.why;
    }
    return text + (all > kNamedMax ? " and " + std::to_string(all - kNamedMax) + " more" : "");
  }

  // The setting that would decide the first ambiguous statement; empty if there is none.
  [[nodiscard]] std::string deciding_setting() const {
    if (sides.unclear.empty()) return {};
    const std::size_t index = sides.unclear.front().index;
    return setting_for(analyses[index], classified[index]);
  }

  // The question without its places and advice. It is about the first ambiguous statement, or else post-deploy one.
  [[nodiscard]] std::string summary(const StepId& id) const {
    const auto why = [&](const std::vector<Spoken>& side) { return classified[side.front().index].whole.why; };
    if (sides.unclear.empty()) {
      return "migration " + id.value + " belongs to both stages: it " + why(sides.pre) + " (pre_deploy), and " +
             why(sides.post) + " (post_deploy)";
    }
    const std::size_t others = sides.unclear.size() - 1;
    return "the stage of migration " + id.value + " cannot be inferred: it " + why(sides.unclear) +
           (others == 0 ? "" : " (and " + std::to_string(others) + " more)");
  }

  [[nodiscard]] StageDecision question(const StepId& id, const std::string& setting) const {
    const std::vector<Spoken>& pre = sides.pre;
    const std::vector<Spoken>& post = sides.post;
    const std::vector<Spoken>& unclear = sides.unclear;
    const bool both = !pre.empty() && !post.empty();
    std::string why;
    std::string message;
    if (both) {
      why = "belongs to both stages: " + all_of(pre) + " (pre_deploy), and " + all_of(post) + " (post_deploy)";
      if (!unclear.empty()) why += "; ambiguous statements: " + all_of(unclear);
      message = "migration " + id.value + " " + why + ". Put them in two migrations (syzygy split " + script.path +
                " does that, or explains why it cannot)";
    } else {
      why = "cannot be inferred: " + all_of(unclear);
      if (const auto& other = pre.empty() ? post : pre; !other.empty()) {
        why += " (and " + all_of(other) + ", " + (pre.empty() ? "post_deploy" : "pre_deploy") + ")";
      }
      message = "the stage of migration " + id.value + " " + why + ". Set it explicitly";
    }
    message += both ? ", or set the stage explicitly: add" : ": add";
    message +=
        " -- syzygy:stage pre_deploy or -- syzygy:stage post_deploy to the file, or set it in syzygy.toml "
        "([stages.override] \"" +
        id.value + "\" = \"post_deploy\")";
    if (!setting.empty()) message += ". To decide for all such statements, set " + setting + " to a stage";
    std::map<std::string, std::string> metadata{{"id", id.value}, {"file", script.path}};
    if (!pre.empty()) metadata["pre_deploy"] = place(pre.front());
    if (!post.empty()) metadata["post_deploy"] = place(post.front());
    if (!unclear.empty()) metadata["ambiguous"] = place(unclear.front());
    if (!setting.empty()) metadata["setting"] = setting;
    const auto converts = [&](const Spoken& one) {
      return std::ranges::any_of(analyses[one.index].actions, converts_in_place);
    };
    if (std::ranges::any_of(unclear, converts)) metadata["converts"] = "true";
    const std::vector<Spoken>& first = !unclear.empty() ? unclear : post;
    metadata["line"] = std::to_string(place_of(first.front()).line);
    metadata["column"] = std::to_string(place_of(first.front()).column);
    metadata["summary"] = summary(id);
    return unknown(
        std::move(why),
        failure(ErrorCode::kFailedPrecondition, "STAGE_AMBIGUOUS", std::move(message), std::move(metadata)).error());
  }
};

}  // namespace

StageDecision decide_stage(const Migration& migration, const Script& script, const std::vector<Statement>& statements,
                           const std::vector<Analysis>& analyses, const std::vector<ClassifiedStatement>& classified,
                           const StageRules& rules) {
  return decide_stage(migration, script, statements, analyses, classified, rules, {});
}

StageDecision decide_stage(const Migration& migration, const Script& script, const std::vector<Statement>& statements,
                           const std::vector<Analysis>& analyses, const std::vector<ClassifiedStatement>& classified,
                           const StageRules& rules, const std::vector<std::size_t>& times) {
  if (auto declared = declared_stage(migration, script, !statements.empty(), rules)) return std::move(*declared);
  const auto reading = [&](const std::vector<ClassifiedStatement>& read) {
    return StageReading{script, statements, analyses, read, Sides(read, times)};
  };
  const StageReading alone = reading(classified);
  const auto settled = [&](const StageReading& read, StageSource source) -> StageDecision {
    if (std::ranges::none_of(analyses, calls_rare_builtin)) return read.agreed(alone, source);
    // With that source, the stage is no part of the hash of a plan of both stages.
    return stage_of_rare_builtins(migration, script, analyses, read.sides, rules)
        .value_or(read.agreed(alone, StageSource::kContext));
  };
  if (alone.sides.agree()) return settled(alone, StageSource::kStatements);
  const std::optional<InContext> context = read_in_context(analyses, classified, rules);
  const bool by_setting = context && context->by_setting;
  const StageReading together = context ? reading(context->classified) : alone;
  if (by_setting && together.sides.agree()) return settled(together, StageSource::kSetting);
  // Lint's fingerprints depend on the statement that the error names, so only a setting may change it.
  const StageReading& reported = by_setting ? together : alone;
  if (auto fallback = fallback_stage(migration, script, reported.sides, rules)) return std::move(*fallback);
  if (together.sides.agree()) return together.agreed(alone, StageSource::kContext);
  return reported.question(migration.id, together.deciding_setting());
}

}  // namespace syzygy::migration
