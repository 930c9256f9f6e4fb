#include "streams/kafka/table_feed.h"

#include <bit>

#include "common/base/log.h"

namespace edgelog::streams {

Status TableFeed::open(const KafkaSettings& kafka, const Query& query, const std::atomic<bool>& stop) {
  auto reader = open_reader(kafka, query);
  if (!reader) return reader.error();
  reader_ = std::move(*reader);
  generation_ = reader_->generation();
  const auto places = reader_->partitions(spec_.topic);
  if (!places) return Error{places.error().code, spec_.place + ": " + places.error().what};
  auto scan = Scan::since(*reader_, *places, no_time);
  if (!scan) return scan.error();
  TRY(scan->finish([&](const Record& record) { return apply(record); }, stop));
  return reader_->read_from({scan->until().begin(), scan->until().end()});
}

Status TableFeed::step() {
  std::vector<Record> records;
  reader_->poll(20 * poll_records, poll_bytes, Duration{}, records);
  for (const Record& record : records) TRY(apply(record));
  if (reader_->generation() != generation_)
    return Error{Code::io, spec_.place + ": its topic was truncated or replaced"};
  return Ok{};
}

// A bad row is no dead letter, because every start of every task would repeat it.
Status TableFeed::apply(const Record& record) {
  Status status = table_.apply(record.key.value_or(""), record.value);
  if (status) rejections_.accepted();
  if (status || status.error().code != Code::invalid) return status;
  rejections_.rejected(status.error().what);
  if (std::has_single_bit(++rejected_))
    LOG(warning, "{}: offset {} of {}-{}: {}; {} rows left out so far", spec_.place, record.offset, spec_.topic,
        reader_->place(record.place).partition, status.error().what, rejected_);
  return Ok{};
}

std::string TableFeed::trouble() const {
  const std::string complaint = rejections_.complaint();
  return complaint.empty() ? "" : spec_.place + ": " + complaint;
}

}  // namespace edgelog::streams
