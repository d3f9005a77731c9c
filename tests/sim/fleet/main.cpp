// The fleet simulation's command line: see --help.
#include <algorithm>
#include <atomic>
#include <charconv>
#include <iomanip>
#include <iostream>
#include <map>
#include <mutex>
#include <string_view>
#include <thread>

#include "tests/sim/fleet/week.h"

namespace syzygy::fleet {
namespace {

constexpr std::string_view kHelp =
    R"(fleet: simulates weeks of continuous delivery against the release gate (docs/contributing/simulation.md).

  fleet [--weeks N] [--from SEED] [--jobs J]   simulates N weeks (200), one for each seed from SEED (1)
  fleet --seed N                               prints the whole trace of one week

Exits 1 if a property is violated or, with at least 200 weeks, if a counted situation never occurred.
)";

constexpr std::uint64_t kWeeksForCoverage = 200;
constexpr std::size_t kTraceLinesShown = 80;
constexpr std::size_t kViolationsShown = 20;

struct Campaign {
  Counts counts{};
  std::map<std::uint64_t, Violation> violations;  // by seed
};

Campaign run_campaign(std::uint64_t from, std::uint64_t weeks, std::uint64_t jobs) {
  Campaign campaign;
  std::mutex mutex;
  std::atomic<std::uint64_t> next{from};
  const auto work = [&] {
    for (std::uint64_t seed = next++; seed - from < weeks; seed = next++) {
      const Week week = simulate_week(seed);
      const std::lock_guard lock(mutex);
      for (std::size_t i = 0; i < week.counts.size(); ++i) campaign.counts[i] += week.counts[i];
      if (week.violation) campaign.violations.emplace(seed, *week.violation);
    }
  };
  std::vector<std::thread> threads;
  for (std::uint64_t job = 0; job < jobs; ++job) threads.emplace_back(work);
  for (std::thread& thread : threads) thread.join();
  return campaign;
}

// Prints the week's settings and the last lines of its trace. Returns whether it held the properties.
bool print_trace(std::uint64_t seed, std::size_t lines) {
  const Week week = simulate_week(seed, {.trace = true});
  const std::size_t first = week.trace.size() - std::min(lines, week.trace.size());
  if (first > 0) std::cout << week.trace.front() << "\n...\n";
  for (std::size_t i = first; i < week.trace.size(); ++i) std::cout << week.trace[i] << "\n";
  return !week.violation;
}

bool print_summary(const Campaign& campaign, std::uint64_t weeks) {
  bool covered = true;
  for (std::size_t i = 0; i < kCountTexts.size(); ++i) {
    const bool missing = campaign.counts[i] == 0 && weeks >= kWeeksForCoverage;
    std::cout << std::setw(10) << campaign.counts[i] << "  " << kCountTexts[i]
              << (missing ? ": NEVER REACHED\n" : "\n");
    covered = covered && !missing;
  }
  std::cout << weeks << " weeks, " << campaign.violations.size() << " with a violation\n";
  if (campaign.violations.empty()) return covered;

  std::size_t shown = 0;
  for (const auto& [seed, violation] : campaign.violations) {
    if (shown++ == kViolationsShown) break;
    std::cout << "seed " << seed << ", " << to_string(violation.property) << ": " << violation.what << "\n";
  }
  const std::uint64_t seed = campaign.violations.begin()->first;
  std::cout << "\n";
  print_trace(seed, kTraceLinesShown);
  std::cout << "\nreplay: build/dev/tests/sim/fleet/fleet --seed " << seed << "\n";
  return false;
}

int run(const std::vector<std::string_view>& arguments) {
  std::map<std::string_view, std::optional<std::uint64_t>> flags{
      {"--weeks", kWeeksForCoverage}, {"--from", 1}, {"--jobs", 1}, {"--seed", std::nullopt}};
  for (std::size_t i = 0; i < arguments.size(); i += 2) {
    const auto flag = flags.find(arguments[i]);
    const std::string_view text = i + 1 < arguments.size() ? arguments[i + 1] : "";
    std::uint64_t value = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (flag == flags.end() || error != std::errc{} || end != text.data() + text.size()) {
      const bool asked = arguments[i] == "--help";
      (asked ? std::cout : std::cerr) << kHelp;
      return asked ? 0 : 2;
    }
    flag->second = value;
  }
  if (const auto seed = flags["--seed"]) return print_trace(*seed, SIZE_MAX) ? 0 : 1;
  const std::uint64_t weeks = *flags["--weeks"];
  const Campaign campaign = run_campaign(*flags["--from"], weeks, std::max<std::uint64_t>(*flags["--jobs"], 1));
  return print_summary(campaign, weeks) ? 0 : 1;
}

}  // namespace
}  // namespace syzygy::fleet

int main(int argc, char** argv) { return syzygy::fleet::run({argv + 1, argv + argc}); }
