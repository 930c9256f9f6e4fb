#pragma once
// What the command shows before it asks, as lines.
#include "cli/import/file/event_file.h"
#include "cli/import/target.h"

namespace edgelog::ops::importing {

std::vector<std::string> describe_file(const EventFile& file, const std::string& site);
std::vector<std::string> describe_target(const Target& target, const std::string& topic, std::int64_t now_ms);
std::string describe_new_devices(std::vector<std::string> names);
std::string describe_new_site(const std::string& site, const std::vector<std::string>& known);
// For a skipped event that differs from the last one of the import `id`.
std::string describe_revision(const FileEvent& event, std::string_view id, const std::string& zone);
// An empty zone is UTC.
std::string period_text(Period period, const std::string& zone);

}  // namespace edgelog::ops::importing
