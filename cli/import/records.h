#pragma once
// What the server records of each import, in edgelog.watch (docs/internals/formats.md, "Imports").
#include "cli/import/file/event_file.h"
#include "ops/kafka/cluster.h"

namespace edgelog::ops::importing {

// The last record of each batch has it: how many events of the file are dealt with, and how many of them are stored.
inline constexpr std::string_view progress_header = "edgelog.imported";

struct ImportRecord {
  static constexpr std::uint32_t any_device = 0;

  std::string id, site, topic, topic_id;
  PartitionIndex partition{0};
  std::int64_t offset = 0;                       // Its events are here or later.
  std::int64_t round = 0;                        // how often --again was needed; the producer's epoch
  std::int64_t events = unknown;                 // unknown until it has finished
  std::map<std::uint32_t, Period> periods = {};  // by device_hash()
  std::string readings = {};                     // a hash of its events without their devices

  ProducerId producer() const;
};

std::uint32_t device_hash(std::string_view device);
// The same events for the same site and topic have the same id.
ImportRecord record_for(const std::string& site, const std::string& topic, const Findings& findings);

// Those of the site and topic of `own`, by id.
Result<std::map<std::string, ImportRecord>> read_records(Cluster& cluster, const ImportRecord& own);
Status write_record(Cluster& cluster, const ImportRecord& record);

}  // namespace edgelog::ops::importing
