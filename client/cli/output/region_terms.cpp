#include "client/cli/output/region_terms.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "base/name.h"
#include "client/cli/output/messages.h"

namespace syzygy::cli {
namespace {

bool is_users_name(const Settings& settings, std::string_view word) {
  return word == settings.target || word == settings.release || word == settings.party ||
         std::ranges::count(settings.regions, word) > 0;
}

}  // namespace

std::string party_term(const Settings& settings) { return settings.regions.empty() ? "party" : "region"; }

std::string in_region_terms(const Settings& settings, const std::string& text) {
  static const std::map<std::string_view, std::string_view> kTerms{
      {"party", "region"}, {"party's", "region's"}, {"parties", "regions"}, {"PARTY", "REGION"}, {"roster", "regions"}};
  if (settings.regions.empty()) return text;
  std::string reworded;
  for (std::string_view rest = text; !rest.empty();) {
    // A word, or one separator.
    std::string_view word = rest.substr(0, std::max<std::size_t>(rest.find_first_of(" \n,;:()"), 1));
    if (word.size() > 1 && word.ends_with('.')) word.remove_suffix(1);
    const auto term = kTerms.find(word);
    reworded += term == kTerms.end() || is_users_name(settings, word) ? word : term->second;
    rest.remove_prefix(word.size());
  }
  return reworded;
}

bool is_listed(const Settings& settings) {
  return settings.regions.empty() || std::ranges::count(settings.regions, settings.party) > 0 ||
         std::ranges::count(settings.expect, settings.party) > 0;
}

std::string missing_party_text(const Settings& settings) {
  if (settings.regions.empty()) {
    return R"(--party is required: pass --party eu-west, set SYZYGY_PARTY, or write party = "eu-west" in syzygy.toml)";
  }
  return "--region is required: set SYZYGY_REGION or pass --region, with one of " + joined(settings.regions);
}

std::string unlisted_text(const Settings& settings) {
  return "region " + legible(settings.party) + " is not one of the regions (" + joined(settings.regions) +
         "). Correct --region or SYZYGY_REGION, which SYZYGY_PARTY overrides. For a new region, add it to regions in "
         "syzygy.toml, or set SYZYGY_REGIONS to the whole list";
}

}  // namespace syzygy::cli
