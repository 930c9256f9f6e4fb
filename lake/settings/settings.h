#pragma once
// What a [lake.NAME] table of the settings says.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "common/bucket/open.h"
#include "common/config/quantity.h"
#include "lake/rows/rows.h"

namespace edgelog::lake {

struct Settings {
  std::string name;
  std::vector<std::string> topics;
  bucket::Settings store;
  std::map<std::string, Type> columns;  // The types that fields get instead of those of their first values.
  Duration commit_every = seconds(60);
  Duration history = seconds(30 * 60);  // How long a replaced snapshot and its files stay for running queries.
  Duration retention{};                 // 0 keeps rows without limit.
  std::map<std::string, Duration> table_retentions;  // Instead of `retention`.
  std::vector<std::string> start_over;               // Each word lets one table go on with a recreated topic, once.
  bool union_read = false;                           // The console and `edgelog query` read the tables too.
  config::ByteSize keep_free{};                      // With less room on its folder's disk, the lake takes no events.

  bool lists(const std::string& topic) const;
  // The retention that a table has instead of the lake's. One that the settings no longer name keeps the one that it
  // has stored, so that removing a topic never shortens its table's life.
  std::optional<Duration> own_retention(const std::string& table, std::optional<std::int64_t> stored_ms) const;
};

// Its consumer group chooses the worker that writes, and shows the lag.
inline std::string group_of(const Settings& settings) { return "connect-" + settings.name + ".lake"; }

// What is wrong is refused in the table.
Settings read_settings(const std::string& name, const config::Table& table);

}  // namespace edgelog::lake
