#pragma once
// The lake's side of a union read: one version of a topic's table, and the cut in each partition from which the log
// takes over. Reading its rows, and the log from the cuts on, gives each event once. What a restore has taken from the
// log comes from its rows, even if a site has sent it again. The reader's rights apply, including
// ClusterOptions::shows. docs/internals/decisions/union-read.md has the design.
//
// Readers get it from a History, which also reads the log.
//
// It does not keep the cluster. Any number of threads may call it at once.
#include <memory>
#include <span>

#include "lake/reader/missing.h"
#include "lake/reader/query_results.h"
#include "lake/scan/piece.h"
#include "lake/scan/selection.h"
#include "ops/kafka/reader.h"

namespace edgelog::ops {

// Which side gives the events that both have.
enum class Prefer : std::uint8_t { log, lake };

class Archive {
 public:
  // It fails only if the log does. Without a table, or if the lake does not answer, it has no files and leaves
  // everything to the log. So do compacted topics, and a viewer's results of queries. With a table of results, it
  // prefers the log, and selects by time alone.
  static Result<Archive> open(Cluster& cluster, const std::string& topic, lake::Selection selection, Prefer prefer,
                              QueryResults results = QueryResults::left_out);

  bool has_table() const;
  bool has_results() const;
  // What the lake should give and cannot, within the selection's period. History::missing() has the whole list.
  std::optional<MissingPeriod> missing() const;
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
  // Exactly the selected rows that count and were not taken back, with cells in `columns` only; Rows::columns has an
  // entry for every column.
  // Large files are clustered by site, device and time, but no order is promised.
  Result<lake::Rows> read(const lake::Piece& piece, std::span<const std::size_t> columns) const;

  // The same two, for the rows in one range of offsets. The first gives the least range that has those of a file.
  // Lost rows are only in the ranges of lake/reader/lost_ranges.h.
  Result<Range> offsets_in(const lake::DataFile& file, const Range& range) const;
  Result<lake::Rows> read(const lake::Piece& piece, std::span<const std::size_t> columns, const Range& range) const;

  struct State;
  const State& state() const { return *state_; }

 private:
  explicit Archive(std::shared_ptr<const State> state) : state_(std::move(state)) {}

  std::shared_ptr<const State> state_;
};

}  // namespace edgelog::ops
