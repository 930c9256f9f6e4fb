#pragma once
// One version of an Iceberg table, and where a table's objects are. The source is https://iceberg.apache.org/spec/,
// format version 2; docs/internals/formats.md has our additions. Below a table's prefix, such as "topics/climate":
//
//   metadata/vN.metadata.json     a version; the highest N counts
//   metadata/version-hint.text    that N, for readers that do not list
//   metadata/ID-*.avro            manifest lists and manifests, not compressed
//   data/MONTH/ID-*.parquet       rows
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/base/time.h"
#include "common/bucket/bucket.h"
#include "lake/iceberg/eras.h"
#include "lake/rows/rows.h"

namespace edgelog::lake {

// How far a table has read a partition. `next` also passes fences and transaction markers.
struct Position {
  std::int64_t next = 0;
  std::int64_t last = -1;       // The offset of the last record that was read, or -1.
  std::uint64_t hash = 0;       // Of that record. It tells a recreated topic from the old one.
  std::int64_t epoch = -1;      // The leader epoch in which the position was last checked, or -1.
  std::string lost_reads = {};  // The text of a refill::LostReads.
  bool operator==(const Position&) const = default;
};

// What a request to erase has done to a table. The files of the table obey it.
struct Erased {
  std::int64_t rows = 0;
  std::map<std::string, std::int64_t> elsewhere = {};  // By column, the rows that stay although they hold the value.
  bool complete = false;                               // No record that it covers is still to be read.
  std::int64_t missed_at_ms = 0;  // When the table last got a row that it names, but that came too late for it.
  bool operator==(const Erased&) const = default;
};

// It is committed together with the rows.
struct Progress {
  std::map<std::int32_t, Position> positions;
  std::map<std::string, Erased> erased;  // By the request's id.
  WallMillis missing_at{};               // When retention was last found to have taken unread records, or 0.
  std::optional<std::int64_t> own_retention_ms = {};  // Instead of the lake's retention. 0 is unlimited.
  std::int64_t replaced_rows = 0;  // How many rows of results have given way to corrections and retractions.
  std::int64_t restores = 0;       // How often a partition has gone back to offsets that the table had read.
  WallMillis repaired_at{};        // When a repair last gave up rows, or 0.
  WallMillis caught_up_at{};       // The table has read what every partition had at this time; or 0.
  // The rest is kept only for union reads.
  Eras eras = {};
  WallMillis senders_since{};  // Rows that were stored before may lack a sender; or 0.
  WallMillis expired_until{};  // Retention may have taken the rows that were stored before; or 0.
  bool is_stopped = false;     // Some positions are those of another topic or log.
  bool has_results = false;    // A query has written to the topic.
  bool operator==(const Progress&) const = default;
};

struct Totals {
  std::int64_t files = 0, rows = 0, bytes = 0;
};

struct Snapshot {
  std::int64_t sequence = 0;  // Also its id: the version that added it.
  WallMillis at{};
  std::int64_t age_ms = 0;  // Of the table at that time.
  std::string operation;
  std::string list;  // The manifest list, relative to the table.
  Totals totals;
};

struct Metadata {
  std::string uuid, location;
  std::int64_t version = 0;
  std::int64_t writer = 0;      // The version with which its writer claimed the table.
  WallMillis updated{};         // No snapshot is later, as Iceberg demands.
  WallMillis clock{};           // What the writer's clock showed.
  std::int64_t age_ms = 0;      // Retention and expiry count by it, so that a clock that jumps deletes little.
  bool by_month = false;        // The table is partitioned by the month of its first column.
  bool has_early_spec = false;  // It has got rows from before 1970; see Spec.
  Columns columns;
  std::vector<Snapshot> snapshots;  // The oldest is first. A stored version has at least one.
  Progress progress;

  Totals totals() const { return snapshots.empty() ? Totals{} : snapshots.back().totals; }
};

std::string encode_metadata(const Metadata& metadata);
// Code::corrupt unless edgelog wrote this version, and Code::unsupported if a later release did.
Result<Metadata> decode_metadata(std::string_view text, std::int64_t version);
std::string schema_json(const Columns& columns);
// It changes with each column that is added or dropped.
std::int64_t schema_id(const Columns& columns);

// How the files of a manifest are partitioned. A table by month keeps those from before 1970 without a partition:
// DuckDB 1.5 and ClickHouse miscalculate negative months, and would skip files that a query needs.
enum class Spec : unsigned char { none, month, early };
inline std::int64_t spec_id(Spec spec) { return spec == Spec::early ? 1 : 0; }
std::string_view partition_fields_json(Spec spec);

inline std::string topic_prefix(std::string_view topic) { return "topics/" + std::string(topic); }
// The table's absolute address: "s3://acme/lake/topics/climate" or "file:///srv/lake/topics/climate".
std::string location_of(const bucket::Bucket& bucket, const std::string& prefix);
// The part of a file's absolute address that is below its table.
std::string relative_name(std::string_view address);
inline constexpr std::string_view hint_name = "metadata/version-hint.text";
inline constexpr std::int64_t versions_kept = 10;
std::string version_key(const std::string& prefix, std::int64_t version);
// In rising order.
Result<std::vector<std::int64_t>> list_versions(bucket::Bucket& bucket, const std::string& prefix,
                                                const bucket::Limits& limits = {});

struct Version {
  std::string key;  // In the bucket.
  std::string json;
  Metadata metadata;
};

// The names of the tables below "topics/", in the order of their keys.
Result<std::vector<std::string>> list_tables(bucket::Bucket& bucket, const bucket::Limits& limits = {});

// Nothing if there is no such table. Any thread may call it.
Result<std::optional<Version>> load_newest(bucket::Bucket& bucket, const std::string& prefix,
                                           const bucket::Limits& limits = {});
// Brings `known` up to date by the table's hint, which costs no listing unless the hint is of no use. The hint may be
// a moment behind the newest version. `hint_state` remembers it between calls.
Status follow_hint(bucket::Bucket& bucket, const std::string& prefix, std::optional<Metadata>& known,
                   std::string& hint_state, const bucket::Limits& limits);

}  // namespace edgelog::lake
