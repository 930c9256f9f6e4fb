// The part of TableWriter that notes its rejections, and writes records a second time.
#include "connect/sink/table_writer.h"

namespace edgelog::connect {

bool TableWriter::may_have_rejected(const Place& place, std::int64_t offset) const {
  return rejected_.at(place).may_have(offset);
}

std::string TableWriter::rejected_word(const Place& place, std::int64_t next) const {
  Rejected rejected = rejected_.at(place);
  for (auto each = dead_.lower_bound({place, 0}); each != dead_.lower_bound({place, next}); ++each)
    rejected.add(each->second);
  return rejected.word();
}

// A record that is rejected again must be tried anew by the next request.
Status TableWriter::write_again(const std::vector<Record>& records, RecordSet erased) {
  Status status = write(records, std::move(erased));
  for (const Record& record : records) dead_.erase({reader_.place(record.place), record.offset});
  return status;
}

Status TableWriter::restore(const std::vector<Record>& records, RecordSet erased) {
  restoring_ = true;
  Status status = write_again(records, std::move(erased));
  restoring_ = false;
  return status;
}

Status TableWriter::replay(const std::vector<Record>& records, RecordSet erased, Replaying& replaying) {
  replaying_ = &replaying;
  Status status = write_again(records, std::move(erased));
  replaying_ = nullptr;
  return status;
}

Advance TableWriter::advance_in_replay(Records records) const {
  for (const Record* record : records)
    if (dead_.contains({reader_.place(record->place), record->offset}))
      replaying_->fates[replaying_->indexes.at(record->offset)] = fate::rejected;
  const std::string fates = replaying_->fates.substr(0, replaying_->indexes.at(records.back()->offset) + 1);
  return {replaying_->row, stored_.at(replaying_->row), replaying_->base + std::ssize(fates), fates};
}

}  // namespace edgelog::connect
