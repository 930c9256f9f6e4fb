#pragma once
// Tells an event that `edgelog replay` has made of a dead letter from other imports (docs/internals/formats.md).
#include <string_view>

namespace edgelog::text {

// The id of its import begins with this letter, where others have a hexadecimal digit. Queries pass the id on.
inline constexpr char replay_import_mark = 'r';
constexpr bool is_replay_import(std::string_view id) { return id.starts_with(replay_import_mark); }

}  // namespace edgelog::text
