#pragma once
// The backup file: a first line with the format's version, then frames whose checksums form a chain.
// docs/internals/formats.md, "Backup", has every byte.
#include <functional>
#include <iosfwd>
#include <string>
#include <variant>
#include <vector>

#include "cloud-broker/log/names.h"
#include "common/base/result.h"
#include "common/base/time.h"
#include "common/wire/backup.h"
#include "common/wire/codec.h"

namespace edgelog::restore {

struct Heading {
  WallMillis at;
  std::string cluster_id;
  std::vector<NodeId> nodes;                        // the brokers that answered
  LeaderEpoch epoch;                                // the highest of all partitions
  std::vector<wire::BackupResponse::Span> skipped;  // the time that did not count towards retention
  static void describe(auto& v, auto& m) {
    v.field(m.at);
    v.field(m.cluster_id);
    v.field(m.nodes);
    v.field(m.epoch);
    v.field(m.skipped);
  }
};

// A file of the server. A folder comes before what it holds.
struct ServerFile {
  enum class Type : std::int8_t { file = 0, folder = 1, link = 2 };
  std::string path;  // relative to the root
  Type type{};
  std::int32_t mode = 0;
  std::string owner, group;
  Bytes content;  // of a link: its target
  static void describe(auto& v, auto& m) {
    v.field(m.path);
    v.field(m.type);
    v.field(m.mode);
    v.field(m.owner);
    v.field(m.group);
    v.field(m.content);
  }
};

struct Batches {
  broker::PartitionId partition;
  Offset segment;  // where the segment that held them began
  std::int64_t append_ms = 0;
  Bytes batches;
  static void describe(auto& v, auto& m) {
    v.field(m.partition);
    v.field(m.segment);
    v.field(m.append_ms);
    v.field(m.batches);
  }
};

// Follows a partition's batches.
struct PartitionEnd {
  broker::PartitionId partition;
  Offset start, end;
  static void describe(auto& v, auto& m) {
    v.field(m.partition);
    v.field(m.start);
    v.field(m.end);
  }
};

struct ArchiveEnd {
  static void describe(auto&, auto&) {}
};

// The position in this list is the kind of the frame.
using Frame = std::variant<Heading, ServerFile, Batches, PartitionEnd, ArchiveEnd>;

// The z takes the place of the line's end, so that releases without compression call the format newer.
inline constexpr std::string_view archive_magic = "edgelog backup ", archive_first_line = "edgelog backup 1z";

// The bytes of the next frame; batches are compressed where that pays. `checksum` is that of all frames so far, and
// begins at 0.
Buffer encode_frame(const Frame& frame, std::uint32_t& checksum);

// Shows each frame to `visit` once its checksum is right, with the number of bytes read so far. The views in a frame
// last for that call. Errors name the file, and say whether it is foreign, newer, truncated or damaged.
using VisitFrame = std::function<Status(const Frame&, std::int64_t position)>;
Status read_archive(std::istream& in, const std::string& path, const VisitFrame& visit);

}  // namespace edgelog::restore
