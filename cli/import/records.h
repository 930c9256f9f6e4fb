#pragma once
// What the server records of each import, in edgelog.watch (docs/internals/formats.md, "Imports").
#include <set>

#include "cli/import/file/event_file.h"
#include "ops/kafka/cluster.h"
#include "ops/model/meters.h"

namespace edgelog::ops::importing {

// The last record of each batch has it: how many events of the file are dealt with, and how many of them are stored.
inline constexpr std::string_view progress_header = "edgelog.imported";

// The interval that begins at the last time of a device's period.
struct LastInterval {
  std::int64_t end_ms = 0;  // the first moment after it
  std::uint32_t hash = 0;   // Intervals::last_hash()
};

struct ImportRecord {
  static constexpr std::uint32_t any_device = 0;
  static constexpr std::size_t devices_max = 1'000;  // With more, `periods` has only any_device.

  std::string id, site, topic, topic_id;
  PartitionIndex partition{0};
  std::int64_t offset = 0;                       // Its events are here or later.
  std::int64_t round = 0;                        // how often --again was needed; the producer's epoch
  std::int64_t events = unknown;                 // unknown until it has finished
  std::map<std::uint32_t, Period> periods = {};  // by device_hash()
  std::string readings = {};                     // a hash of its events without their devices
  std::int64_t imported_ms = unknown;            // unknown for those of 0.7
  std::string zone = {};
  std::string meters = {};        // a JSON array for the console; empty for those of 0.7
  std::string thermometers = {};  // likewise; empty if it has none
  bool makes_total = false, undone = false;
  bool lost = false;                                          // A restore has taken its events from the log.
  std::map<std::uint32_t, LastInterval> last_intervals = {};  // by device_hash(), of devices with the use of intervals
  // As in ImportSummary.
  std::int64_t total_ms = unknown;
  bool is_decided = false;
  std::vector<Meter> replaces = {};

  ProducerId producer() const;
  Period period() const;
};

struct Imports {
  std::map<std::string, ImportRecord> records;  // by id
  std::set<ProducerId> undone;
  std::set<std::string, std::less<>> sites;  // those that have had an agent or have an import
};

// Whether two different imports have events of one device in a common period.
bool share_a_period(const ImportRecord& one, const ImportRecord& other);
// The longest time for which one of these imports has the first device while one has the second.
std::int64_t longest_common_ms(const std::vector<const ImportRecord*>& imports, std::string_view device,
                               std::string_view other_device);
std::uint32_t device_hash(std::string_view device);
// The same events for the same site and topic have the same id.
ImportRecord record_for(const std::string& site, const std::string& topic, const Findings& findings);

// Lakes and sinks may still have the rows of a lost import, so they would count its events twice.
Status check_repeats_no_lost_import(const ImportRecord& record, const Imports& all);

Result<Imports> read_imports(Cluster& cluster);
std::string record_value(const ImportRecord& record);
Status write_record(Cluster& cluster, const ImportRecord& record);

}  // namespace edgelog::ops::importing
