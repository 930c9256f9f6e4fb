#include "lake/iceberg/metadata.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "common/text/numbers.h"
#include "erase/request/request.h"
#include "lake/rows/results.h"
#include "lake/values/json_tree.h"

namespace edgelog::lake {
namespace {

// In the order of Type.
constexpr std::array<std::string_view, 7> iceberg_types{"boolean", "long",   "double", "timestamptz",
                                                        "string",  "string", "binary"};
// A column's description tells analysts, and the next writer, which field it holds.
constexpr std::string_view field_doc = "The field ", json_field_doc = "As JSON, the field ", json_doc = "JSON";
// No field with a control character in its name gets a column, so this is no part of a name.
constexpr std::string_view nested_doc = "\t(nested)";
// A worker of 0.5 would append corrections to a table of current results, so only such a table has format 2.
constexpr std::int64_t our_format = 2, appending_format = 1;

std::string column_json(const Column& column, std::size_t index) {
  json::Builder field;
  field.integer("id", static_cast<std::int64_t>(index + 1)).text("name", column.name).boolean("required", false);
  field.text("type", iceberg_types[static_cast<std::size_t>(column.type)]);
  if (!column.field.empty())
    field.text("doc", std::string(column.type == Type::json ? json_field_doc : field_doc) + column.field +
                          std::string(column.nested ? nested_doc : ""));
  else if (column.type == Type::json)
    field.text("doc", json_doc);
  return field.json();
}

std::optional<Column> column_in(JsonTree& tree, const JsonTree::Object& field) {
  const auto* const type = std::ranges::find(iceberg_types, tree.text(field, "type"));
  if (type == iceberg_types.end()) return std::nullopt;
  Column column{std::string(tree.text(field, "name")), static_cast<Type>(type - iceberg_types.begin())};
  const std::string_view doc = field.has("doc") ? tree.text(field, "doc") : "";
  if (doc == json_doc || doc.starts_with(json_field_doc)) column.type = Type::json;
  for (const std::string_view prefix : {field_doc, json_field_doc})
    if (doc.starts_with(prefix)) column.field = doc.substr(prefix.size());
  column.nested = column.field.ends_with(nested_doc);
  if (column.nested) column.field.resize(column.field.size() - nested_doc.size());
  return column;
}

// False if the schema is not one of ours.
bool read_columns(JsonTree& tree, const JsonTree::Object& root, Columns& columns) {
  constexpr std::int64_t column_id_max = 1 << 20;
  const std::int64_t last_id = tree.integer(root, "last-column-id");
  const auto schemas = tree.array(tree.text(root, "schemas"));
  if (last_id < 1 || last_id > column_id_max || schemas.size() != 1) return false;
  columns.resize(static_cast<std::size_t>(last_id));
  for (const json::Value& item : tree.array(tree.text(tree.object(schemas[0].raw), "fields"))) {
    const auto field = tree.object(item.raw);
    const std::int64_t id = tree.integer(field, "id");
    const auto column = column_in(tree, field);
    if (!column || id < 1 || id > last_id) return false;
    columns[static_cast<std::size_t>(id - 1)] = *column;
  }
  return true;
}

std::string spec_json(Spec spec) {
  return json::Builder().integer("spec-id", spec_id(spec)).raw("fields", partition_fields_json(spec)).json();
}

// Appends the member as it stands within a JSON string.
void append_erased(std::string& out, const std::string& id, const Erased& outcome) {
  const auto needs_escape = [](char c) { return c < '0' || c > 'z' || c == '\\'; };
  if (outcome.elsewhere.empty() && std::ranges::none_of(id, needs_escape)) {
    out.append(R"(\")").append(id).append(outcome.complete ? R"(\":[true,{\"rows\":)" : R"(\":[false,{\"rows\":)");
    out.append(fmt::format_int(outcome.rows).c_str()).append(R"(,\"elsewhere\":{}}])");
    return;
  }
  const std::string member = json::quoted(
      fmt::format("{}:[{},{}]", json::quoted(id), outcome.complete, encode(Reply{outcome.rows, outcome.elsewhere})));
  out.append(member, 1, member.size() - 2);
}

// Each version repeats all requests, and an erasure writes a dozen versions. So this takes them in one pass.
void add_erased(const std::map<std::string, Erased>& erased, json::Builder& properties) {
  constexpr std::size_t usual_member_bytes = 64;
  std::string text = "\"{";
  text.reserve(usual_member_bytes * erased.size());
  for (const auto& [id, outcome] : erased) {
    if (text.back() != '{') text += ',';
    append_erased(text, id, outcome);
    if (outcome.missed_at_ms > 0) properties.text("edgelog.missed-at-ms." + id, std::to_string(outcome.missed_at_ms));
  }
  properties.raw("edgelog.erased", text.append("}\""));
}

std::string properties_json(const Metadata& metadata) {
  json::Builder positions;
  for (const auto& [partition, at] : metadata.progress.positions)
    positions.raw(std::to_string(partition),
                  fmt::format("[{},{},{},{}]", at.next, at.last, static_cast<std::int64_t>(at.hash), at.epoch));
  json::Builder properties;
  for (const auto& [partition, at] : metadata.progress.positions)
    if (!at.lost_reads.empty()) properties.text("edgelog.lost-reads." + std::to_string(partition), at.lost_reads);
  if (const auto retention = metadata.progress.own_retention_ms)
    properties.text("edgelog.retention-ms", std::to_string(*retention));
  for (const auto& [name, value] : {std::pair("edgelog.replaced-rows", metadata.progress.replaced_rows),
                                    std::pair("edgelog.senders-since-ms", metadata.progress.senders_since.value()),
                                    std::pair("edgelog.expired-until-ms", metadata.progress.expired_until.value()),
                                    std::pair("edgelog.caught-up-at-ms", metadata.progress.caught_up_at.value()),
                                    std::pair("edgelog.restores", metadata.progress.restores),
                                    std::pair("edgelog.repaired-at-ms", metadata.progress.repaired_at.value())})
    if (value != 0) properties.text(name, std::to_string(value));
  if (metadata.progress.eras != Eras()) properties.text("edgelog.eras", metadata.progress.eras.text());
  if (metadata.progress.is_stopped) properties.text("edgelog.stopped", "true");
  if (metadata.progress.has_results) properties.text("edgelog.has-results", "true");
  // Before Iceberg 1.10, Spark's vectorized reader does not know the encoding DELTA_BINARY_PACKED of our times.
  properties.text("read.parquet.vectorization.enabled", "false")
      .text("edgelog.format", std::to_string(holds_current_results(metadata.columns) ? our_format : appending_format))
      .text("edgelog.version", std::to_string(metadata.version))
      .text("edgelog.writer", std::to_string(metadata.writer))
      .text("edgelog.clock-ms", std::to_string(metadata.clock.value()))
      .text("edgelog.age-ms", std::to_string(metadata.age_ms))
      .text("edgelog.missing-at-ms", std::to_string(metadata.progress.missing_at.value()))
      .text("edgelog.positions", positions.json());
  add_erased(metadata.progress.erased, properties);
  return properties.json();
}

bool read_progress(JsonTree& tree, const JsonTree::Object& properties, Progress& progress) {
  progress.missing_at = WallMillis{tree.integer(properties, "edgelog.missing-at-ms")};
  const auto or_zero = [&](std::string_view name) { return properties.has(name) ? tree.integer(properties, name) : 0; };
  progress.replaced_rows = or_zero("edgelog.replaced-rows");
  progress.eras = Eras::from_text(properties.text("edgelog.eras"));
  progress.senders_since = WallMillis{or_zero("edgelog.senders-since-ms")};
  progress.expired_until = WallMillis{or_zero("edgelog.expired-until-ms")};
  progress.caught_up_at = WallMillis{or_zero("edgelog.caught-up-at-ms")};
  progress.is_stopped = properties.has("edgelog.stopped");
  progress.has_results = properties.has("edgelog.has-results");
  progress.restores = or_zero("edgelog.restores");
  progress.repaired_at = WallMillis{or_zero("edgelog.repaired-at-ms")};
  if (properties.has("edgelog.retention-ms"))
    progress.own_retention_ms = tree.integer(properties, "edgelog.retention-ms");
  for (const auto& [partition, value] : tree.object(tree.text(properties, "edgelog.positions"))) {
    const auto parts = tree.array(value.raw);
    if (parts.size() != 4) return false;
    const std::string lost_reads = "edgelog.lost-reads." + std::string(partition);
    progress.positions[static_cast<std::int32_t>(tree.integer(partition))] = {
        tree.integer(parts[0].text), tree.integer(parts[1].text),
        static_cast<std::uint64_t>(tree.integer(parts[2].text)), tree.integer(parts[3].text),
        properties.has(lost_reads) ? std::string(tree.text(properties, lost_reads)) : ""};
  }
  for (const auto& [id, value] : tree.object(tree.text(properties, "edgelog.erased"))) {
    const auto parts = tree.array(value.raw);
    const auto reply = parts.size() == 2 ? decode_reply(parts[1].raw) : std::nullopt;
    if (!reply) return false;
    progress.erased[std::string(id)] = {reply->rows, reply->elsewhere, parts[0].text == "true",
                                        or_zero("edgelog.missed-at-ms." + std::string(id))};
  }
  return true;
}

// DuckDB reads the newest snapshot from before its own clock, and fails if there is none. So the oldest of a topic's
// table is dated back by as much as the catalog lets a clock differ. That of the sites is not: it could then show a
// claim together with an earlier snapshot of the events.
std::int64_t backdating_ms(const Metadata& metadata) { return metadata.by_month ? 15 * 60'000L : 0; }

std::int64_t stamp_of(const Metadata& metadata, const Snapshot& snapshot) {
  return snapshot.at.value() - (&snapshot == metadata.snapshots.data() ? backdating_ms(metadata) : 0);
}

std::string snapshot_json(const Metadata& metadata, const Snapshot& snapshot) {
  json::Builder summary, json;
  summary.text("operation", snapshot.operation).text("edgelog.age-ms", std::to_string(snapshot.age_ms));
  summary.text("total-data-files", std::to_string(snapshot.totals.files));
  summary.text("total-records", std::to_string(snapshot.totals.rows));
  summary.text("total-files-size", std::to_string(snapshot.totals.bytes));
  json.integer("snapshot-id", snapshot.sequence).integer("sequence-number", snapshot.sequence);
  if (&snapshot != metadata.snapshots.data()) json.integer("parent-snapshot-id", (&snapshot - 1)->sequence);
  json.integer("timestamp-ms", stamp_of(metadata, snapshot)).integer("schema-id", schema_id(metadata.columns));
  return json.text("manifest-list", metadata.location + "/" + snapshot.list).raw("summary", summary.json()).json();
}

Snapshot snapshot_in(JsonTree& tree, const JsonTree::Object& json) {
  const auto summary = tree.object(tree.text(json, "summary"));
  return {tree.integer(json, "sequence-number"),
          WallMillis{tree.integer(json, "timestamp-ms")},
          tree.integer(summary, "edgelog.age-ms"),
          std::string(tree.text(summary, "operation")),
          relative_name(tree.text(json, "manifest-list")),
          {tree.integer(summary, "total-data-files"), tree.integer(summary, "total-records"),
           tree.integer(summary, "total-files-size")}};
}

}  // namespace

std::int64_t schema_id(const Columns& columns) {
  return std::ssize(columns) + std::ranges::count_if(columns, &Column::dropped);
}

// The newest schema reads every snapshot, so no other is kept.
std::string schema_json(const Columns& columns) {
  std::vector<std::string> fields;
  for (std::size_t i = 0; i < columns.size(); ++i)
    if (!columns[i].dropped()) fields.push_back(column_json(columns[i], i));
  return json::Builder().text("type", "struct").integer("schema-id", schema_id(columns)).array("fields", fields).json();
}

std::string_view partition_fields_json(Spec spec) {
  return spec == Spec::month ? R"([{"name":"event_time_month","transform":"month","source-id":1,"field-id":1000}])"
                             : "[]";
}

std::string encode_metadata(const Metadata& metadata) {
  std::vector<std::string> snapshots, log;
  for (const Snapshot& snapshot : metadata.snapshots) {
    snapshots.push_back(snapshot_json(metadata, snapshot));
    log.push_back(
        fmt::format(R"({{"snapshot-id":{},"timestamp-ms":{}}})", snapshot.sequence, stamp_of(metadata, snapshot)));
  }
  const std::int64_t current = metadata.snapshots.back().sequence;
  json::Builder json;
  json.integer("format-version", 2).text("table-uuid", metadata.uuid).text("location", metadata.location);
  json.integer("last-sequence-number", current).integer("last-updated-ms", metadata.updated.value());
  json.integer("last-column-id", std::ssize(metadata.columns)).array("schemas", {schema_json(metadata.columns)});
  json.integer("current-schema-id", schema_id(metadata.columns)).integer("default-spec-id", 0);
  std::vector specs{spec_json(metadata.by_month ? Spec::month : Spec::none)};
  if (metadata.has_early_spec) specs.push_back(spec_json(Spec::early));
  json.array("partition-specs", specs);
  json.integer("last-partition-id", metadata.by_month ? 1000 : 999).integer("default-sort-order-id", 0);
  json.raw("sort-orders", R"([{"order-id":0,"fields":[]}])").raw("properties", properties_json(metadata));
  json.integer("current-snapshot-id", current);
  json.raw("refs", fmt::format(R"({{"main":{{"snapshot-id":{},"type":"branch"}}}})", current));
  return json.array("snapshots", snapshots).array("snapshot-log", log).array("metadata-log", {}).json();
}

Result<Metadata> decode_metadata(std::string_view text, std::int64_t version) {
  JsonTree tree;
  const auto root = tree.object(text);
  const auto properties = tree.object(tree.text(root, "properties"));
  if (tree.integer(properties, "edgelog.format") > our_format)
    return Error{Code::unsupported, "a later release of edgelog wrote it; upgrade this worker"};
  Metadata metadata;
  metadata.uuid = tree.text(root, "table-uuid");
  metadata.location = tree.text(root, "location");
  metadata.version = tree.integer(properties, "edgelog.version");
  metadata.writer = tree.integer(properties, "edgelog.writer");
  metadata.updated = WallMillis{tree.integer(root, "last-updated-ms")};
  metadata.clock = WallMillis{tree.integer(properties, "edgelog.clock-ms")};
  metadata.age_ms = tree.integer(properties, "edgelog.age-ms");
  metadata.by_month = tree.integer(root, "last-partition-id") == 1000;
  metadata.has_early_spec = tree.array(tree.text(root, "partition-specs")).size() > 1;
  const bool whole = read_progress(tree, properties, metadata.progress) && read_columns(tree, root, metadata.columns);
  for (const json::Value& snapshot : tree.array(tree.text(root, "snapshots")))
    metadata.snapshots.push_back(snapshot_in(tree, tree.object(snapshot.raw)));
  // Another engine copies our properties, so its version carries the number of an earlier one.
  if (!whole || !tree.sound() || metadata.version != version || metadata.snapshots.empty())
    return Error{Code::corrupt,
                 "it is damaged, or another program wrote it. Only edgelog may write this table: delete that file, and "
                 "the table goes back to the version before it"};
  WallMillis& oldest = metadata.snapshots.front().at;
  oldest = WallMillis{std::min(oldest.value(), INT64_MAX / 2) + backdating_ms(metadata)};
  return metadata;
}

}  // namespace edgelog::lake
