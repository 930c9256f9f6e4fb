#pragma once
// Backup: our own API, by which `edgelog backup` copies a consistent cut of all partitions. Only the superuser may call
// it, and ApiVersions does not list it. docs/internals/formats.md, "Backup".
#include "common/base/time.h"
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr std::int16_t first_private_api_key = 30'000;
inline constexpr Api backup_api{.key = first_private_api_key, .name = "Backup", .first = 0, .last = 0};

// ListOffsets answers these timestamps with facts about restores. To other brokers they are times without records.
inline constexpr std::int64_t went_back_since_epoch = std::int64_t{1} << 62;  // plus that epoch
inline constexpr std::int64_t present_leader_epoch = went_back_since_epoch - 1;

struct BackupRequest {
  static constexpr const Api& api = backup_api;
  // Each step also pauses compaction for two minutes.
  enum class Step : std::int8_t {
    hold = 0,     // transaction coordinators decide nothing, for a few seconds at most
    ends = 1,     // of the partitions that the broker leads
    release = 2,  // ends the hold
    read = 3,
    renew = 4,
    finish = 5,  // compaction goes on
  };
  Step step{};
  std::int64_t backup = 0;  // random, and the same in all requests of one attempt
  Uuid topic{};
  PartitionIndex partition;
  Offset from, to;
  static void describe(auto& v, auto& m) {
    v.field(m.step);
    v.field(m.backup);
    v.field(m.topic);
    v.field(m.partition);
    v.field(m.from);
    v.field(m.to);
  }
};

struct BackupResponse {
  static constexpr const Api& api = backup_api;
  struct Partition {
    Uuid topic{};
    PartitionIndex index;
    LeaderEpoch epoch{-1};
    Offset start, committed, end;
    std::int64_t bytes = 0;
    static void describe(auto& v, auto& m) {
      v.field(m.topic);
      v.field(m.index);
      v.field(m.epoch);
      v.field(m.start);
      v.field(m.committed);
      v.field(m.end);
      v.field(m.bytes);
    }
  };
  struct Span {
    WallMillis from, to;
    static void describe(auto& v, auto& m) {
      v.field(m.from);
      v.field(m.to);
    }
  };
  ErrorCode error_code = ErrorCode::none;
  std::string message;
  bool held = false;  // without a break since this backup asked for it
  std::vector<Partition> partitions;
  std::vector<Span> skipped;  // the time that this broker's retention does not count
  // Of a read: whole batches of one segment.
  Offset start, segment;
  std::int64_t append_ms = -1;  // of the segment's last batch
  Bytes batches;
  static void describe(auto& v, auto& m) {
    v.field(m.error_code);
    v.field(m.message);
    v.field(m.held);
    v.field(m.partitions);
    v.field(m.skipped);
    v.field(m.start);
    v.field(m.segment);
    v.field(m.append_ms);
    v.field(m.batches);
  }
};

}  // namespace edgelog::wire
