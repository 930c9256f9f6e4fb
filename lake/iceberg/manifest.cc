#include "lake/iceberg/manifest.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "lake/iceberg/avro.h"
#include "lake/rows/fixed_columns.h"
#include "lake/rows/order.h"

namespace edgelog::lake {
namespace {

constexpr std::int64_t status_existing = 0, status_added = 1, content_data = 0;
constexpr std::int64_t time_id = fixed::event_time + 1, site_id = fixed::site + 1;

// The ids and names of these schemas are those of the specification.
constexpr std::string_view avro_int = R"("int")", avro_long = R"("long")", avro_string = R"("string")",
                           avro_bytes = R"("bytes")";

std::string required_field(int id, std::string_view name, std::string_view type) {
  return fmt::format(R"({{"name":"{}","type":{},"field-id":{}}})", name, type, id);
}

std::string optional_field(int id, std::string_view name, std::string_view type) {
  return fmt::format(R"({{"name":"{}","type":["null",{}],"default":null,"field-id":{}}})", name, type, id);
}

std::string record_type(std::string_view name, const std::vector<std::string>& fields) {
  return fmt::format(R"({{"type":"record","name":"{}","fields":[{}]}})", name, fmt::join(fields, ","));
}

std::string map_by_column(int key_id, std::string_view type) {
  const std::string entry =
      record_type(fmt::format("k{}_v{}", key_id, key_id + 1),
                  {required_field(key_id, "key", avro_int), required_field(key_id + 1, "value", type)});
  return fmt::format(R"({{"type":"array","logicalType":"map","items":{}}})", entry);
}

std::string entry_schema(Spec spec) {
  std::vector<std::string> partition;
  if (spec == Spec::month) partition.push_back(optional_field(1000, "event_time_month", avro_int));
  const std::string file = record_type(
      "r2", {required_field(134, "content", avro_int), required_field(100, "file_path", avro_string),
             required_field(101, "file_format", avro_string),
             required_field(102, "partition", record_type("r102", partition)),
             required_field(103, "record_count", avro_long), required_field(104, "file_size_in_bytes", avro_long),
             optional_field(109, "value_counts", map_by_column(119, avro_long)),
             optional_field(110, "null_value_counts", map_by_column(121, avro_long)),
             optional_field(125, "lower_bounds", map_by_column(126, avro_bytes)),
             optional_field(128, "upper_bounds", map_by_column(129, avro_bytes))});
  return record_type("manifest_entry",
                     {required_field(0, "status", avro_int), optional_field(1, "snapshot_id", avro_long),
                      optional_field(3, "sequence_number", avro_long),
                      optional_field(4, "file_sequence_number", avro_long), required_field(2, "data_file", file)});
}

std::string list_schema() {
  const std::string summary = record_type(
      "r508", {required_field(509, "contains_null", R"("boolean")"), optional_field(510, "lower_bound", avro_bytes),
               optional_field(511, "upper_bound", avro_bytes)});
  return record_type(
      "manifest_file",
      {required_field(500, "manifest_path", avro_string), required_field(501, "manifest_length", avro_long),
       required_field(502, "partition_spec_id", avro_int), required_field(517, "content", avro_int),
       required_field(515, "sequence_number", avro_long), required_field(516, "min_sequence_number", avro_long),
       required_field(503, "added_snapshot_id", avro_long), required_field(504, "added_files_count", avro_int),
       required_field(505, "existing_files_count", avro_int), required_field(506, "deleted_files_count", avro_int),
       required_field(512, "added_rows_count", avro_long), required_field(513, "existing_rows_count", avro_long),
       required_field(514, "deleted_rows_count", avro_long),
       optional_field(507, "partitions", fmt::format(R"({{"type":"array","element-id":508,"items":{}}})", summary))});
}

void put_longs(std::string& out, std::initializer_list<std::int64_t> values) {
  for (const std::int64_t value : values) put_signed(out, value);
}

template <class T>
void put_bound(std::string& out, T value) {
  put_signed(out, sizeof value);
  put_little(out, value);
}

void put_counts(std::string& out, std::int64_t of_time, std::int64_t of_site) {
  avro::put_present(out, true);
  put_longs(out, {2, time_id, of_time, site_id, of_site, 0});
}

// Returns the count of the site's column.
std::int64_t take_counts(Cursor& from) {
  from.expect(avro::take_present(from) && from.take_signed() == 2 && from.take_signed() == time_id);
  from.take_signed();
  from.expect(from.take_signed() == site_id);
  const std::int64_t count = from.take_signed();
  from.expect(from.take_signed() == 0);
  return count;
}

// Side 0 is the lower one.
template <std::size_t side>
void put_bounds(std::string& out, const DataFile& file) {
  if (!avro::put_present(out, file.month || file.sites)) return;
  put_signed(out, file.month && file.sites ? 2 : 1);
  if (file.month) {
    put_signed(out, time_id);
    put_bound(out, std::get<side>(file.times));
  }
  if (file.sites) {
    put_signed(out, site_id);
    avro::put_bytes(out, std::get<side>(*file.sites));
  }
  put_signed(out, 0);
}

template <std::size_t side>
void take_bounds(Cursor& from, DataFile& file) {
  if (!avro::take_present(from)) return;
  for (std::int64_t left = from.take_signed(); left > 0 && from.sound(); --left) {
    const std::int64_t id = from.take_signed();
    const std::string_view bound = avro::take_bytes(from);
    if (id == time_id) std::get<side>(file.times) = Cursor(bound).little<std::int64_t>();
    if (id == site_id) std::get<side>(file.sites ? *file.sites : file.sites.emplace()) = bound;
  }
  from.expect(from.take_signed() == 0);
}

void put_entry(std::string& out, const Metadata& metadata, const DataFile& file, std::int64_t status) {
  put_longs(out, {status, 1, file.sequence, 1, file.sequence, 1, file.sequence, content_data});
  avro::put_bytes(out, metadata.location + "/" + file.name);
  avro::put_bytes(out, "PARQUET");
  if (spec_of(metadata, file) == Spec::month && avro::put_present(out, file.month.has_value()))
    put_signed(out, file.month.value_or(0));
  put_longs(out, {file.rows, file.bytes});
  if (metadata.by_month) {
    put_counts(out, file.rows, file.rows);
    put_counts(out, file.month ? 0 : file.rows, file.rows_without_site);
  } else {
    put_longs(out, {0, 0});
  }
  put_bounds<0>(out, file);
  put_bounds<1>(out, file);
}

DataFile take_entry(Cursor& from, Spec spec) {
  DataFile file;
  from.take_signed();
  for (int i = 0; i < 3 && from.expect(avro::take_present(from)); ++i) file.sequence = from.take_signed();
  from.expect(from.take_signed() == content_data);
  file.name = relative_name(avro::take_bytes(from));
  from.expect(avro::take_bytes(from) == "PARQUET");
  if (spec == Spec::month && avro::take_present(from)) file.month = static_cast<std::int32_t>(from.take_signed());
  file.rows = from.take_signed();
  file.bytes = from.take_signed();
  if (spec != Spec::none) {
    take_counts(from);
    file.rows_without_site = take_counts(from);
  } else {
    for (int absent = 0; absent < 2; ++absent) from.expect(!avro::take_present(from));
  }
  take_bounds<0>(from, file);
  take_bounds<1>(from, file);
  if (spec == Spec::early) file.month = month_of(file.times.first);
  return file;
}

void put_list_entry(std::string& out, const Metadata& metadata, const Manifest& manifest) {
  Totals added, existing;
  std::int64_t oldest = manifest.sequence;
  std::int32_t first_month = INT32_MAX, last_month = INT32_MIN;
  bool has_null = false;
  for (const DataFile& file : manifest.files) {
    Totals& totals = file.sequence == manifest.sequence ? added : existing;
    ++totals.files;
    totals.rows += file.rows;
    oldest = std::min(oldest, file.sequence);
    first_month = std::min(first_month, file.month.value_or(INT32_MAX));
    last_month = std::max(last_month, file.month.value_or(INT32_MIN));
    has_null = has_null || !file.month;
  }
  avro::put_bytes(out, metadata.location + "/" + manifest.name);
  put_longs(out, {manifest.bytes, spec_id(manifest.spec), content_data, manifest.sequence, oldest, manifest.sequence});
  put_longs(out, {added.files, existing.files, 0, added.rows, existing.rows, 0});
  avro::put_present(out, true);
  if (manifest.spec == Spec::month) {
    put_signed(out, 1);
    out += static_cast<char>(has_null);
    for (const std::int32_t month : {first_month, last_month})
      if (avro::put_present(out, first_month <= last_month)) put_bound(out, month);
  }
  put_signed(out, 0);
}

Manifest take_list_entry(Cursor& from, bool by_month) {
  Manifest manifest{relative_name(avro::take_bytes(from)), from.take_signed()};
  const std::int64_t id = from.take_signed();
  if (by_month) manifest.spec = id == spec_id(Spec::early) ? Spec::early : Spec::month;
  from.expect(id == spec_id(manifest.spec) && from.take_signed() == content_data);
  manifest.sequence = from.take_signed();
  for (int i = 0; i < 8; ++i) from.take_signed();  // These follow from the manifest's files.
  if (from.expect(avro::take_present(from)) && from.take_signed() == 1) {
    from.take(1);
    for (int i = 0; i < 2; ++i)
      if (avro::take_present(from)) avro::take_bytes(from);
    from.expect(from.take_signed() == 0);
  }
  return manifest;
}

template <class Entry, class Take>
std::optional<std::vector<Entry>> decode_entries(std::string_view bytes, Take take) {
  Cursor from(bytes);
  std::vector<Entry> entries;
  for (std::size_t left = avro::open_container(from); left > 0 && from.sound(); --left) entries.push_back(take(from));
  return from.expect(from.rest().empty()) ? std::optional(std::move(entries)) : std::nullopt;
}

}  // namespace

std::string encode_manifest(const Metadata& metadata, const Manifest& manifest) {
  std::string entries;
  for (const DataFile& file : manifest.files)
    put_entry(entries, metadata, file, file.sequence == manifest.sequence ? status_added : status_existing);
  return avro::container({{"avro.schema", entry_schema(manifest.spec)},
                          {"avro.codec", "null"},
                          {"format-version", "2"},
                          {"content", "data"},
                          {"schema", schema_json(metadata.columns)},
                          {"schema-id", std::to_string(schema_id(metadata.columns))},
                          {"partition-spec", std::string(partition_fields_json(manifest.spec))},
                          {"partition-spec-id", std::to_string(spec_id(manifest.spec))}},
                         manifest.files.size(), entries);
}

std::optional<std::vector<DataFile>> decode_manifest(std::string_view bytes, Spec spec) {
  return decode_entries<DataFile>(bytes, [&](Cursor& from) { return take_entry(from, spec); });
}

std::string encode_manifest_list(const Metadata& metadata, const Manifests& manifests) {
  std::string entries;
  for (const auto& manifest : manifests) put_list_entry(entries, metadata, *manifest);
  return avro::container({{"avro.schema", list_schema()},
                          {"avro.codec", "null"},
                          {"format-version", "2"},
                          {"snapshot-id", std::to_string(metadata.version)},
                          {"sequence-number", std::to_string(metadata.version)}},
                         manifests.size(), entries);
}

std::optional<std::vector<Manifest>> decode_manifest_list(std::string_view bytes, bool by_month) {
  return decode_entries<Manifest>(bytes, [&](Cursor& from) { return take_list_entry(from, by_month); });
}

}  // namespace edgelog::lake
