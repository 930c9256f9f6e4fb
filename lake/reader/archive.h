#pragma once
// The lake's side of a union read: one version of a topic's table, and the cut in each partition from which the log
// takes over. Reading its rows, and the log from the cuts on, gives each event once. What a restore has taken from the
// log comes from its rows, even if a site has sent it again. The reader's rights apply, including
// ClusterOptions::shows. docs/internals/decisions/union-read.md has the design.
//
//   const auto archive = Archive::open(cluster, topic, selection, Prefer::lake);
//   for (file : archive->files())
//     for (piece : *archive->pieces(file)) use(*archive->read(piece, columns));
//   archive->leave_to_log(ranges);  // then read them, without the events for which repeats() is true
//
// It does not keep the cluster. Any number of threads may call it at once.
#include <memory>
#include <span>

#include "lake/scan/piece.h"
#include "lake/scan/selection.h"
#include "ops/kafka/reader.h"

namespace edgelog::ops {

// Which side gives the events that both have.
enum class Prefer : std::uint8_t { log, lake };

// Events that the log no longer has, and that the lake cannot give now.
struct MissingPeriod {
  enum class Kind : std::uint8_t {
    deleted,    // They lie below the log's start.
    restored,   // A restore has taken them.
    unchecked,  // The lake has not run since a restore, as in a rehearsal. It may have no more than the log.
    hole,       // The lake never got them, or a repair gave their rows up. Nothing brings them back.
    possible,   // Nothing shows a loss, but the reader could not rule one out. It warns, and fails nothing.
  };
  Kind kind = Kind::deleted;
  std::int64_t from_ms = INT64_MIN, to_ms = INT64_MAX;
  std::string sentence;  // It names the topic and the period, and is fit for viewers.
  std::string cause;     // with the remedy

  // Whether the lake is expected to give these events later, so that a reader should wait rather than go on.
  bool is_temporary() const { return kind == Kind::deleted || kind == Kind::restored; }
  bool makes_incomplete() const { return kind != Kind::possible; }
  Error error() const { return {Code::io, sentence + ": " + cause}; }
};

class Archive {
 public:
  // It fails only if the log does. Without a table, or if the lake does not answer, it has no files and leaves
  // everything to the log. So do compacted topics and results of queries.
  static Result<Archive> open(Cluster& cluster, const std::string& topic, lake::Selection selection, Prefer prefer);

  bool has_table() const;
  // Whoever goes on in spite of it must say so. It is set only if it overlaps the selection's period.
  const std::optional<MissingPeriod>& missing() const;
  // Only the part of it that restores have caused.
  const std::optional<MissingPeriod>& missing_by_restore() const;
  // The log deleted events before this time that the table never got, or does not show this viewer. Or it is 0.
  std::int64_t complete_since_ms() const;

  // The first offset that the log has to give.
  std::int64_t cut(PartitionIndex partition) const;
  // Moves the start of each range up to its cut.
  void leave_to_log(std::vector<Range>& ranges) const;
  // Also those of a restore that the lake's writer has not noticed yet.
  const std::vector<lake::LostRows>& lost_rows() const;
  // Whether a site has sent this record of the log again after a restore, and read() gives its row.
  bool repeats(const EventView& event) const;

  // They begin with lake::fixed_columns(). A column with a `field` that is not `nested` holds an event's field.
  const lake::Columns& columns() const;
  // The files that may have selected rows, by their earliest event_time.
  const std::vector<lake::DataFile>& files() const;
  // The row groups of a file that may have selected rows.
  Result<std::vector<lake::Piece>> pieces(const lake::DataFile& file) const;
  // Exactly the selected rows that count, with cells in `columns` only; Rows::columns has an entry for every column.
  // Large files are clustered by site, device and time, but no order is promised.
  Result<lake::Rows> read(const lake::Piece& piece, std::span<const std::size_t> columns) const;

  // The same two, for the rows in one range of offsets. The first gives the least range that has those of a file.
  // Lost rows are only in the ranges of lake/reader/lost_ranges.h.
  Result<Range> offsets_in(const lake::DataFile& file, const Range& range) const;
  Result<lake::Rows> read(const lake::Piece& piece, std::span<const std::size_t> columns, const Range& range) const;

  struct State;

 private:
  explicit Archive(std::shared_ptr<const State> state) : state_(std::move(state)) {}

  std::shared_ptr<const State> state_;
};

}  // namespace edgelog::ops
