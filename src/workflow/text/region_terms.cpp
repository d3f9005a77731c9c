#include "workflow/text/region_terms.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "base/name.h"
#include "workflow/text/messages.h"

namespace syzygy::workflow {
namespace {

bool is_users_name(const Config& config, std::string_view word) {
  return word == config.target || word == config.release || word == config.party ||
         std::ranges::count(config.regions, word) > 0;
}

}  // namespace

std::string in_region_terms(const Config& config, const std::string& text) {
  static const std::map<std::string_view, std::string_view> kTerms{
      {"party", "region"}, {"party's", "region's"}, {"parties", "regions"}, {"PARTY", "REGION"}, {"roster", "regions"}};
  std::string reworded;
  for (std::string_view rest = text; !rest.empty();) {
    // A word, or one separator.
    std::string_view word = rest.substr(0, std::max<std::size_t>(rest.find_first_of(" \n,;:()"), 1));
    if (word.size() > 1 && word.ends_with('.')) word.remove_suffix(1);
    const auto term = kTerms.find(word);
    reworded += term == kTerms.end() || is_users_name(config, word) ? word : term->second;
    rest.remove_prefix(word.size());
  }
  return reworded;
}

bool is_listed(const Config& config) {
  return config.regions.empty() || std::ranges::count(config.regions, config.party) > 0 ||
         std::ranges::count(config.expect, config.party) > 0;
}

std::string missing_party_text(const Config& config) {
  if (config.regions.empty()) {
    return "--region is required: pass --region eu-west, or set SYZYGY_REGION";
  }
  return "--region is required: set SYZYGY_REGION or pass --region, with one of " + joined(config.regions);
}

std::string unlisted_text(const Config& config) {
  return "region " + escape_controls(config.party) + " is not one of the regions (" + joined(config.regions) +
         "). Correct --region or SYZYGY_REGION, which SYZYGY_PARTY overrides. For a new region, add it to regions in "
         "syzygy.toml, or set SYZYGY_REGIONS to the whole list";
}

}  // namespace syzygy::workflow
