#include "cloud-broker/sites/batch_tags.h"

#include <algorithm>

#include "common/sites/key_tags.h"

namespace edgelog::broker::site_index {
namespace {

constexpr std::size_t batch_entries_min = 3, batch_entries_max = 256, listed_fields_max = 32;
constexpr std::size_t tagged_plain_bytes_max = 4 << 20, parsed_bytes_max = 64 << 10;
constexpr std::size_t recent_fields_max = 1'024, recent_name_bytes_max = 128;

// Readers never see the records of an aborted transaction, so no transaction's record may stand for later ones (S6).
bool is_new_form(const json::Field& field, std::int64_t offset, bool may_abort, RecentForms& recent) {
  auto known = recent.find(field.name);
  if (known == recent.end()) {
    if (field.name.size() > recent_name_bytes_max) return true;
    if (recent.size() == recent_fields_max) recent.clear();
    known = recent.try_emplace(std::string(field.name)).first;
  }
  std::int64_t& new_from = known->second[static_cast<std::size_t>(sites::form_of(field))];
  const bool is_new = offset >= new_from;
  if (!may_abort) new_from = offset + 1 + sites::form_memory_offsets;
  return is_new;
}

}  // namespace

void BatchTags::note_key(std::string_view key) {
  const std::string_view path = sites::path_of(key);
  const auto shared = std::ranges::find(paths_, sites::site_of(key), sites::site_of);
  if (shared == paths_.end()) return paths_.push_back(path);
  while (!sites::is_within(*shared, path)) *shared = sites::path_of(*shared);
}

bool BatchTags::note_fields(const record::RecordView& view, const record::BatchHeader& header, RecentForms& recent) {
  const std::string_view value = as_text(view.value.value_or(Bytes{}));
  if (value.size() > parsed_bytes_max) return false;
  json_.clear(value.size(), 1);
  fields_.clear();
  if (value.find('{') == std::string_view::npos || !json_.read(value, fields_)) return true;
  for (const json::Field& field : fields_)
    if (is_new_form(field, header.base_offset.value() + view.offset_delta, header.transactional(), recent) &&
        tags_.size() <= listed_fields_max)
      if (const sites::Tag tag = sites::field_tag(field.name); std::ranges::count(tags_, tag) == 0)
        tags_.push_back(tag);
  return tags_.size() <= listed_fields_max;
}

const std::vector<sites::Tag>* BatchTags::find(Bytes batch, const record::BatchHeader& header, RecentForms& recent,
                                               bool has_room) {
  if (header.control()) return nullptr;
  auto records = record::open_records(batch, header, scratch_, tagged_plain_bytes_max);
  unpacked_bytes_ += records ? records->bytes_left() : tagged_plain_bytes_max;
  if (!records) return nullptr;
  const std::size_t entries_max = std::clamp(batch.size() / log_bytes_per_entry, batch_entries_min, batch_entries_max);
  paths_.clear();
  tags_.clear();
  bool is_listed = true;
  for (record::RecordView view; records->next(view);) {
    note_key(as_text(view.key.value_or(Bytes{})));
    if (paths_.size() > entries_max) return nullptr;
    is_listed &= note_fields(view, header, recent);
  }
  if (!is_listed || (!has_room && !tags_.empty()))
    tags_.assign(1, sites::many_fields_tag);
  else if (!tags_.empty())
    tags_.push_back(sites::any_field_tag);
  for (const std::string_view path : paths_) sites::add_batch_tags(path, entries_max / paths_.size(), tags_);
  return records->ok() ? &tags_ : nullptr;
}

}  // namespace edgelog::broker::site_index
