#pragma once
// How `edgelog recompute` asks a running query to compute a period again, and how its tasks answer. Only they have the
// query's file and the past of its tables, so they also make the preview. docs/internals/formats.md has the records.
//
//   request without a seal  ->  each task answers what would change, and seals its SQL and the rows to backdate
//   request with that seal  ->  each task checks it, makes the windows dirty, and answers in the same commit
//
// A request stands in edgelog.undone, where a task obeys it like an erasure. An answer shows results, so it stands in
// the query's topic of table versions, which few may read, under the name of its task.
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::ops {

inline constexpr std::string_view tables_topic_prefix = "edgelog.tables.", recompute_prefix = "recompute/";
// It tells a record that `edgelog migrate` has copied from one that was written in this cluster.
inline constexpr std::string_view migrated_header = "edgelog.migrated";
inline std::string tables_topic_of(const std::string& query) { return std::string(tables_topic_prefix) + query; }
inline std::string recompute_key(const std::string& query) { return std::string(recompute_prefix) + query; }

struct RecomputeRequest {
  std::int64_t id = 0;
  std::int64_t from_ms = 0, to_ms = 0;   // It names each window that overlaps these times. `to_ms` 0: no end.
  std::vector<std::string> tables = {};  // NAME or NAME=KEY
  std::int64_t expires_ms = 0;           // No task begins with it later, since its command has given up.
  std::string seal = {};
};

struct RecomputeAnswer {
  static constexpr std::size_t examples_max = 5;
  struct Example {
    std::int64_t window_ms = 0;
    std::string key, before, after;  // The last two are JSON; empty: there is no result.
  };
  struct Period {
    std::int64_t from_ms = 0, to_ms = 0;
  };

  std::int64_t id = 0;
  std::string refusal = {};  // with its remedy; nothing else counts then
  std::string seal = {};
  Period windows = {};                                 // the starts of the closed ones
  std::int64_t changed = 0, added = 0, retracted = 0;  // All rows of a key and window count as one.
  std::map<std::string, double> sums = {};             // how much each column's sum changes
  std::vector<Example> examples = {};
  std::vector<Period> staying = {};  // windows that cannot be computed again
};

std::string encode(const RecomputeRequest& request);
std::string encode(const RecomputeAnswer& answer);
std::optional<RecomputeRequest> parse_recompute_request(std::string_view value);
std::optional<RecomputeAnswer> parse_recompute_answer(std::string_view value);

}  // namespace edgelog::ops
