#pragma once
// Finds the tags of a batch: those of its keys, and those of its fields with new forms. One thread.
#include <array>
#include <map>
#include <string>
#include <vector>

#include "common/record/batch.h"
#include "common/sites/field_tags.h"

namespace edgelog::broker::site_index {

// An entry has eight bytes, and the index should stay below a tenth of the log.
inline constexpr std::size_t log_bytes_per_entry = 90;

// For each field and form, the offset from which it is new again. Forgetting one only costs a needless tag.
using RecentForms = std::map<std::string, std::array<std::int64_t, sites::form_count>, std::less<>>;

class BatchTags {
 public:
  explicit BatchTags(record::Scratch& scratch) : scratch_(scratch) {}

  // Takes whole batches in the order of the log. Null: every reader gets the batch, because it ends a transaction,
  // cannot be unpacked, or has so many sites that the index would be large. Unless the index `has_room`, one tag stands
  // for all fields.
  const std::vector<sites::Tag>* find(Bytes batch, const record::BatchHeader& header, RecentForms& recent,
                                      bool has_room);
  // Of all batches so far.
  std::size_t unpacked_bytes() const { return unpacked_bytes_; }

 private:
  void note_key(std::string_view key);
  // False: its fields are too large or too many to list.
  bool note_fields(const record::RecordView& view, const record::BatchHeader& header, RecentForms& recent);

  record::Scratch& scratch_;
  json::Reader json_;
  std::vector<json::Field> fields_;
  std::size_t unpacked_bytes_ = 0;
  // Of the present batch.
  std::vector<std::string_view> paths_;  // one for each first part of its keys
  std::vector<sites::Tag> tags_;
};

}  // namespace edgelog::broker::site_index
