#pragma once
// A site's settings as they may leave it. Pure.
#include <string>
#include <string_view>

#include "edge-agent/manage/plan.h"

namespace edgelog::agent {

// What runs, as a bundle.toml that would change nothing. The rest of the site's settings follows in comments.
// `printed`: the plain settings, as --print-config gives them.
std::string shown_settings(const AgentConfig& own, const Plan& running, const fleet::Order* order,
                           std::string_view printed);

// Replaces every password and token of the site's settings, wherever it stands. A short one that equals text which the
// settings show anyway, such as a user's name, stays: its mask would give it away.
std::string without_secrets(std::string text, const AgentConfig& own);

}  // namespace edgelog::agent
