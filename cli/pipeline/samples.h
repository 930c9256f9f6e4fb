#pragma once
// The input of one test case: its messages as a site's mapping translates them, and its given records.
#include <string>
#include <vector>

#include "cli/pipeline/folder.h"

namespace edgelog::ops::applying {

struct SampleEvent {
  std::string topic, key, value;
  std::int64_t time_ms = 0;
  std::map<std::string, std::string> headers = {};
};

struct Samples {
  std::vector<SampleEvent> events;    // that a site would send
  std::string records;                // lines as `kcat -J` prints them
  std::vector<std::string> refusals;  // of the messages that would become dead letters
};

// `directory` is tests/CASE.
Result<Samples> read_samples(const Folder& folder, const std::string& directory);

// The stems of the directory's files with this extension, sorted. With an empty one, its subdirectories.
std::vector<std::string> names_in(const std::string& directory, std::string_view extension);

}  // namespace edgelog::ops::applying
