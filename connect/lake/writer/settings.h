#pragma once
// What a [lake.NAME] table of the settings says.
#include <map>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "common/bucket/open.h"
#include "connect/lake/rows/rows.h"

namespace edgelog::lake {

struct Settings {
  std::string name;
  std::vector<std::string> topics;
  bucket::Settings store;
  std::map<std::string, Type> columns;  // The types that fields get instead of those of their first values.
  Duration commit_every = seconds(60);
  Duration history = seconds(30 * 60);  // How long a replaced snapshot and its files stay for running queries.
  Duration retention{};                 // 0 keeps rows without limit.
  std::vector<std::string> start_over;  // Each word lets one table go on with a recreated topic, once.
};

// Its consumer group chooses the worker that writes, and shows the lag.
inline std::string group_of(const Settings& settings) { return "connect-" + settings.name + ".lake"; }

// What is wrong is refused in the table.
Settings read_settings(const std::string& name, const config::Table& table);

}  // namespace edgelog::lake
