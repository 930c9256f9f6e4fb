#pragma once
// What edgelog-connect leaves in the log for the commands that must not undo its work. docs/internals/formats.md,
// "Connectors", has the formats.

namespace edgelog::text {

// On each record that a source writes. Its value is the source's name.
inline constexpr const char* mirror_header = "edgelog.source";
// The metadata of the offsets that a database sink commits. They only show its lag; it resumes from its database.
inline constexpr const char* database_sink_metadata = R"({"v":1,"position":"database"})";
// The record with this prefix and the name of a source's topic says whether the source's first copy is complete.
inline constexpr const char *copy_mark_topic = "edgelog.workers", *copy_mark_prefix = "copy/";

}  // namespace edgelog::text
