#pragma once
// The table edgelog.gaps: events that the lake will never have. Adding a gap twice changes nothing, so every worker may
// add all that it knows. Any thread may call these functions.
#include <map>
#include <optional>
#include <string>
#include <tuple>

#include "lake/iceberg/folder.h"

namespace edgelog::lake {

inline constexpr const char* gaps_prefix = "edgelog/gaps";
// The reason of the row that stands for all gaps while the worker may not read their topic.
inline constexpr const char* gaps_unreadable = "gaps_unreadable";

// What is empty is not known, or applies to all: a gap without a topic may concern every table.
struct Gap {
  std::string site, agent, topic, reason;
  std::optional<WallMillis> from = {}, until = {};
  std::optional<std::int64_t> events = {};
  bool operator==(const Gap&) const = default;
};

// One row for each agent, topic, reason and the day in UTC on which the gaps end.
class Gaps {
 public:
  // Another loss, whose events add to those of its row.
  void add(const Gap& gap) { join(gap, true); }
  // Rows that may describe the same losses, so the greater count stays.
  void merge(const Gaps& other);
  void drop(std::string_view reason);
  // Joins the days of the oldest rows until at most about `count` are left.
  void shrink(std::size_t count = 200'000);

  using Key = std::tuple<std::int64_t, std::string, std::string, std::string>;
  const std::map<Key, Gap>& rows() const { return rows_; }
  bool operator==(const Gaps&) const = default;

 private:
  void join(const Gap& gap, bool is_another_loss);

  std::map<Key, Gap> rows_;
};

// It is empty if there is no such table.
Result<Gaps> load_gaps(const Folder& folder);
// Merges `gaps` into the table, and creates that if it is missing. The row for gaps_unreadable stays only if `gaps` has
// it or `keeps_unreadable`. Code::exists if another writer came between.
Status store_gaps(const Folder& folder, const Gaps& gaps, bool keeps_unreadable, WallMillis now);

}  // namespace edgelog::lake
