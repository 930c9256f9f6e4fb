#pragma once
// What a change of the register or of labels does to each site, and to who sees it.
#include "ops/model/scope.h"

namespace edgelog::ops {

using Viewers = std::map<std::string, Scope>;  // by user

struct SiteEffect {
  std::string site;
  std::vector<std::string> changes = {};  // "ams-7 serves it", "label region: north -> south"
  // The viewers that gain or lose sight of it. One that concerns only some of its agents is "ada (only ams-7)".
  std::vector<std::string> gained = {}, lost = {};

  std::string text() const;
};

// By site. Both lists are sorted by name, and `after` has every site of `before`.
std::vector<SiteEffect> effects_between(const std::vector<Building>& before, const std::vector<Building>& after,
                                        const Viewers& viewers);
// In the form of SiteEffect::gained.
std::vector<std::string> viewers_of(const Building& building, const Viewers& viewers);

// "a, b, c and 7 more"
std::string first_of(const std::vector<std::string>& names);

}  // namespace edgelog::ops
