#include "streams/kafka/table_feed.h"

#include <bit>

#include "common/base/log.h"
#include "common/text/history.h"

namespace edgelog::streams {
namespace {
constexpr std::size_t left_out_max = 1'000;
}  // namespace

Status TableFeed::open(const KafkaSettings& kafka, const Query& query, const std::atomic<bool>& stop) {
  auto reader = TAKE(open_reader(kafka, query));
  reader_ = std::move(reader);
  generation_ = reader_->generation();
  const auto places = reader_->partitions(spec_.topic);
  if (!places) return Error{places.error().code, spec_.place + ": " + places.error().what};
  auto scan = TAKE(Scan::since(*reader_, *places, no_time));
  TRY(scan.finish([&](const Record& record) { return apply(record); }, stop));
  return reader_->read_from({scan.until().begin(), scan.until().end()});
}

Status TableFeed::step() {
  std::vector<Record> records;
  reader_->poll(20 * poll_records, poll_bytes, Duration{}, records);
  for (const Record& record : records) TRY(apply(record));
  if (reader_->generation() != generation_)
    return Error{Code::io, spec_.place + ": its topic was truncated or replaced"};
  return Ok{};
}

// An erased row has replaced the earlier ones of its key, so those must not return.
Status TableFeed::change_row(const Record& record) {
  const std::string_view key = record.key.value_or("");
  if (history_ != nullptr) TRY(history_->expect_change(key, record.at_ms));
  const std::int64_t erased_by = undone_.entry_that_hides(*reader_, record);
  if (erased_by == no_entry) return table_.apply(key, record.value);
  if (history_ != nullptr && table_.apply(key, record.value)) TRY(history_->note_erased(key, erased_by));
  return table_.apply(key, std::nullopt);
}

// A bad row is no dead letter, because every start of every task would repeat it.
Status TableFeed::apply(const Record& record) {
  if (text::is_history(*reader_, record)) return Ok{};
  Status status = change_row(record);
  const std::hash<std::string_view> hash;
  const std::size_t row = hash(record.key.value_or(""));
  left_out_.erase(row);
  left_out_.erase(hash(""));  // nothing could replace a row without a key
  if (status || status.error().code != Code::invalid) return status;
  const std::string reason = fmt::format("offset {} of {}-{}: {}", record.offset, spec_.topic,
                                         reader_->place(record.place).partition, status.error().what);
  if (left_out_.size() < left_out_max) left_out_[row] = reason;
  if (std::has_single_bit(++rejected_)) LOG(warning, "{}: {}; {} rows left out so far", spec_.place, reason, rejected_);
  return Ok{};
}

std::string TableFeed::problem() const {
  if (left_out_.empty()) return {};
  return fmt::format("{}: rows are left out, such as {}", spec_.place, left_out_.begin()->second);
}

}  // namespace edgelog::streams
