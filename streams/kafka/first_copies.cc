#include "streams/kafka/first_copies.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/connect_marks.h"
#include "streams/kafka/group_checkpoints.h"

namespace edgelog::streams {

FirstCopies::FirstCopies(const Assignment& task)
    : task_(task), mark_topic_(text::copy_mark_topic, stall_max, [this] { marks_ = {}; }) {}

// The task itself reports a topic that does not exist, or that it may not read.
Result<std::set<std::string>> FirstCopies::unwritten_topics() {
  if (!reader_) {
    auto reader = TAKE(open_reader(task_.environment.kafka, task_.query));
    reader_ = std::move(reader);
  }
  std::set<std::string> topics;
  for (const TableSpec& table : task_.query.tables) {
    if (table.topic.empty()) continue;
    const auto places = reader_->partitions(table.topic);
    if (!places && (places.error().code == Code::not_found || places.error().code == Code::denied)) continue;
    TRY(places);
    const auto ends = TAKE(offsets_from(*reader_, *places, end_of_time));
    if (std::ranges::all_of(ends, [](const auto& end) { return end.second == 0; })) topics.insert(table.topic);
  }
  return topics;
}

Status FirstCopies::read_marks(const std::atomic<bool>& stop) {
  const auto take = [this](const Record& record) { marks_.take(record.key.value_or(""), record.value.value_or("")); };
  Status read = mark_topic_.read_on(*reader_, take, stop);
  return read || read.error().code != Code::denied ? read : Ok{};
}

Result<bool> FirstCopies::has_run() const {
  const auto checkpoints = TAKE(GroupReader(task_.environment.kafka).read(offsets_group(task_.query)));
  return !checkpoints.empty();
}

Result<std::string> FirstCopies::reason_to_wait(const std::atomic<bool>& stop) {
  const std::vector<TableSpec>& tables = task_.query.tables;
  if (std::ranges::all_of(tables, [](const TableSpec& table) { return table.topic.empty(); })) return std::string();
  // In this order, because a source writes its mark before its first row.
  const auto unwritten = TAKE(unwritten_topics());
  TRY(read_marks(stop));
  for (const TableSpec& table : tables)
    if (const std::string* const source = marks_.copying_source(table.topic))
      return fmt::format(
          "{}: waiting until the source {} has copied its whole table to topic {}; `edgelog status` shows whether that "
          "source runs",
          table.place, *source, table.topic);
  const auto empty = std::ranges::find_if(tables, [&](const TableSpec& table) {
    return unwritten.contains(table.topic) && !marks_.has_source(table.topic);
  });
  if (empty == tables.end()) return std::string();
  const auto goes_on = TAKE(has_run());
  if (goes_on) return std::string();
  return fmt::format("{}: waiting until topic {} has its first record; start its source, or write a row to it",
                     empty->place, empty->topic);
}

}  // namespace edgelog::streams
