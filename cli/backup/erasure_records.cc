#include "cli/backup/erasure_records.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "cli/backup/lake_shelf.h"
#include "cli/backup/stored_table.h"
#include "common/io/files.h"
#include "common/text/strings.h"
#include "common/uplink/imported.h"
#include "erase/request/request.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/undone.h"
#include "ops/kafka/undone_entries.h"
#include "ops/model/object.h"
#include "ops/model/watched.h"

namespace edgelog::backup {
namespace {

constexpr std::array erasure_topics{lake::erasures_topic, ops::undone_topic, ops::watch_topic};
constexpr std::string_view erasures_file_heading = "erasures 1";

bool is_erasure_record(std::string_view topic, std::string_view key, std::string_view value) {
  if (key.empty() || key.find_first_of("\t\n") != std::string_view::npos) return false;
  if (topic == lake::erasures_topic) return !lake::is_reply_key(key);
  if (topic == ops::undone_topic) {
    const ops::UndoneEntry entry = ops::parse_undone_entry(key, value);
    return entry.kind == ops::UndoneEntry::Kind::import || !entry.request.empty();
  }
  if (topic != ops::watch_topic || !key.starts_with(uplink::import_key_prefix)) return false;
  json::Reader reader;
  return ops::Object::parse(reader, value).is_true("undone");
}

void note_erasure_record(ErasureRecords& records, std::string_view topic, std::string_view key,
                         std::string_view value) {
  if (!is_erasure_record(topic, key, value)) return;
  std::string& stored = records[{std::string(topic), std::string(key)}] = value;
  std::ranges::replace(stored, '\n', ' ');  // It is JSON, and gets one line of the file.
}

Result<ErasureRecords> read_erasure_records(ops::Cluster& cluster) {
  ErasureRecords records;
  TRY(cluster.retrying([&cluster] { return cluster.refresh(); }));
  for (const char* const topic : erasure_topics) {
    ops::Follower follower(cluster, topic);
    const ops::Reader::Visit take = [&](const ops::EventView& record) {
      note_erasure_record(records, topic, record.key(), record.value());
      return true;
    };
    TRY(cluster.retrying([&] { return follower.read_on(take); }));
  }
  return records;
}

}  // namespace

Result<ErasureRecords> read_erasure_records(broker::Store& store, const broker::Controller& controller) {
  ErasureRecords records;
  for (const char* const topic : erasure_topics) {
    const StoredTable table{store, controller, topic};
    TRY(table.replay([&](const broker::ReplayedRecord& stored) -> Status {
      note_erasure_record(records, topic, as_text(stored.key), as_text(stored.value.value_or(Bytes{})));
      return Ok{};
    }));
  }
  return records;
}

Path erasures_file(const Path& folder, const std::string& cluster_id) {
  return real_path(folder) / (prefix_of_cluster(cluster_id) + "erasures");
}

Status save_erasure_records(ops::Cluster& cluster, const Destination& series) {
  const auto records = TAKE(read_erasure_records(cluster));
  if (records.empty()) return Ok{};
  std::string lines = std::string(erasures_file_heading) + '\n';
  for (const auto& [name, value] : records) lines += fmt::format("{}\t{}\t{}\n", name.first, name.second, value);
  return write_shelved(erasures_file(series.folder(), cluster.id()), lines, series.lake_recipients);
}

Result<ErasureRecords> load_erasure_records(const Path& file, const std::string& identity) {
  if (!io::file_exists(file)) return Error{Code::not_found, "there is no " + file.string()};
  const auto content = read_shelved(file, identity);
  if (!content) return Error{Code::io, content.error().what};
  std::string_view lines = *content;
  if (text::take_until(lines, '\n') != erasures_file_heading)
    return Error{Code::unsupported, "a newer version of edgelog wrote " + file.string()};
  ErasureRecords records;
  while (!lines.empty()) {
    std::string_view line = text::take_until(lines, '\n');
    const std::string_view topic = text::take_until(line, '\t');
    const std::string_view key = text::take_until(line, '\t');
    note_erasure_record(records, topic, key, line);
  }
  return records;
}

}  // namespace edgelog::backup
