#include "streams/ask/topic_table.h"

#include <fmt/format.h>

#include "common/text/connect_marks.h"
#include "common/text/history.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/scan.h"
#include "ops/kafka/topics.h"
#include "streams/ask/progress_line.h"
#include "streams/ask/topics.h"
#include "streams/query/copy_marks.h"

namespace edgelog::streams {
namespace {

Event event_with_value(std::string_view value) {
  Event event{};  // Without a key, a row's own column `site` keeps its name.
  event.value = value;
  return event;
}

std::size_t bytes_of_entry(const std::string& key, const std::string& value) {
  constexpr std::size_t node_bytes = 100;
  return node_bytes + key.size() + value.size();
}

}  // namespace

// As in a running query, a tombstone deletes its key's row, and so does a record that is no row.
void TopicTable::apply(const ops::EventView& record) {
  if (!record.header(text::import_header).empty()) return;
  const std::string key(record.key());
  for (auto* entries : {&rows_, &reasons_left_out_})
    if (const auto former = entries->extract(key)) bytes_ -= bytes_of_entry(key, former.mapped());
  if (!record.record.value) return;
  std::string entry;
  const Status usable = key.empty() || key.size() > 64 << 10
                            ? Error{Code::invalid, "a row of a table needs a key of at most 64 KiB"}
                            : history_.take(event_with_value(record.value()), Origin::source, entry);
  if (!usable)
    entry = fmt::format("offset {} of {}-{}: {}", record.offset, topic_, record.partition.value(), usable.error().what);
  bytes_ += bytes_of_entry(key, entry);
  (usable ? rows_ : reasons_left_out_).emplace(key, std::move(entry));
}

Status TopicTable::read(ops::Cluster& cluster, const Query& outline) {
  TRY(turn_to(cluster, topic_));
  auto ranges = TAKE(ops::ranges_since(cluster, topic_, ops::at_start));
  std::int64_t total = 0, done = 0;
  for (const ops::Range& range : ranges) total += range.size();
  const ops::Reader::Visit take = [&](const ops::EventView& record) {
    apply(record);
    return bytes_ <= outline.memory;
  };
  ops::Reader reader(cluster);
  ProgressLine progress;
  for (ops::Range& range : ranges)
    while (range.size() > 0) {
      progress.show("Read", done, total, "records of the lookup table");
      const std::int64_t from = range.from;
      TRY(reader.read_retrying(topic_, range, take));
      if (bytes_ > outline.memory) return outline.out_of_memory("table " + topic_, "use a smaller table");
      done += range.from - from;
    }
  std::string unused;
  for (const auto& [key, row] : rows_) TRY(current_.take(event_with_value(row), Origin::source, unused));
  return Ok{};
}

// Asking for the topic of the marks by name would put a refusal into the audit trail.
Status TopicTable::check_complete(const ops::ClusterOptions& login) const {
  ops::Cluster cluster(login);
  TRY(cluster.retrying([&] { return cluster.refresh(); }));
  CopyMarks marks;
  const Status read = ops::Follower(cluster, text::copy_mark_topic).read_on([&](const ops::EventView& record) {
    marks.take(record.key(), record.value());
    return true;
  });
  if (!read && read.error().code != Code::denied) return read;
  const std::string* const source = marks.copying_source(topic_);
  if (source == nullptr) return Ok{};
  return Error{Code::io,
               fmt::format("{}: the source {} has not yet copied its whole table; wait until `edgelog status` "
                           "shows that it runs, or add --partial to join the rows so far",
                           topic_, *source)};
}

Status TopicTable::fill(Table& table) const {
  for (const auto& [key, row] : rows_) TRY(table.apply(key, row));
  return Ok{};
}

std::vector<std::string> TopicTable::notes() const {
  std::vector<std::string> lines = current_.hidden_fields();
  for (std::string& line : current_.stray_words()) lines.push_back(std::move(line));
  if (rows_.empty()) lines.emplace_back("the lookup table has no rows");
  if (!reasons_left_out_.empty())
    lines.push_back(fmt::format("the lookup table leaves out {} of its rows, such as {}", reasons_left_out_.size(),
                                reasons_left_out_.begin()->second));
  for (std::string& line : lines) line.insert(0, topic_ + ": ");
  return lines;
}

}  // namespace edgelog::streams
