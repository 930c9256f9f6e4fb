#pragma once
// Copies of the records that wait for one run of a SELECT without windows. One thread.
#include <string_view>
#include <vector>

#include "streams/engine/event.h"
#include "streams/query/cells.h"

namespace edgelog::streams {

class RecordBatch {
 public:
  // False if it has no room for the record.
  bool add(const Event& event, const Row& row) {
    constexpr std::size_t records_max = 256, bytes_max = 128 << 10;
    const std::string_view value = event.value.value_or("");
    bytes_.resize(bytes_max);
    if (rows_.size() == records_max || used_ + row.key.size() + row.cells.size() + value.size() > bytes_max ||
        (!rows_.empty() && event.source != source_))
      return false;
    source_ = event.source;
    rows_.push_back({row.partition, row.offset, keep(row.key), keep(row.cells)});
    values_.push_back(keep(value));
    return true;
  }

  void clear() {
    rows_.clear();
    values_.clear();
    used_ = 0;
  }

  std::size_t source() const { return source_; }
  const std::vector<Row>& rows() const { return rows_; }
  // With what a dead letter needs.
  Event event(std::size_t i) const {
    return {.source = source_,
            .partition = rows_[i].partition,
            .offset = rows_[i].offset,
            .key = rows_[i].key,
            .value = values_[i]};
  }

 private:
  std::string_view keep(std::string_view text) {
    char* const copy = bytes_.data() + used_;
    used_ += text.copy(copy, text.size());
    return {copy, text.size()};
  }

  std::vector<char> bytes_;
  std::size_t used_ = 0, source_ = 0;
  std::vector<Row> rows_;
  std::vector<std::string_view> values_;
};

}  // namespace edgelog::streams
