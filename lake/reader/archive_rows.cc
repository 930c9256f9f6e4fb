// Reads a row group, and keeps the rows that are selected, count, and may be seen.
#include <algorithm>
#include <array>
#include <numeric>

#include "lake/iceberg/table.h"
#include "lake/reader/archive_state.h"
#include "lake/reader/lost_places.h"
#include "lake/reader/whole_piece.h"
#include "lake/rows/fixed_columns.h"
#include "lake/scan/record_maker.h"

namespace edgelog::ops {
namespace {

namespace fixed = lake::fixed;

// The end of the rows, from `from` on, that surely have the same cell.
std::size_t end_of_equal_cells(const lake::Rows& rows, std::size_t column, std::size_t from, std::size_t end) {
  if (!rows.uses(column)) return end;
  const std::span<const std::int64_t> values = rows.columns[column].values;
  if (values.size() < rows.count) return from + 1;
  std::size_t row = from + 1;
  while (row < end && values[row] == values[from]) ++row;
  return row;
}

// The tests that the rows of one group must pass. One that the footer has already decided is left out, with its
// columns.
class Sieve {
 public:
  Sieve(const Archive::State& state, const lake::Piece& piece, const std::optional<Range>& range,
        bool may_be_taken_back)
      : state_(state), range_(range), stored_ms_(lake::stored_ms_of(piece.file->described)) {
    const lake::parquet::Group& group = *piece.group;
    if (state.shows)
      add(&Sieve::sift_by_key, {fixed::site, fixed::device, state.producer_column});
    else if (state.selection.names_keys())
      add(&Sieve::sift_by_key, {fixed::site, fixed::device});
    if (!state.selection.has_all_times_of(group)) add(&Sieve::sift_by_time, {state.selection.time_column()});
    if (range || !is_below_cuts(group)) add(&Sieve::sift_by_offset, {fixed::partition, fixed::offset});
    if (may_be_taken_back)
      add(&Sieve::sift_taken_back, {fixed::partition, fixed::offset, fixed::arrival_time, state.producer_column});
  }

  const std::set<std::size_t>& columns() const { return columns_; }
  bool passes_all() const { return tests_.empty(); }

  std::vector<std::uint32_t> passing(const lake::Rows& rows) const {
    Kept kept(rows.count);
    std::iota(kept.begin(), kept.end(), 0);
    for (const Test test : tests_) (this->*test)(rows, kept);
    return kept;
  }

 private:
  using Kept = std::vector<std::uint32_t>;
  using Test = void (Sieve::*)(const lake::Rows&, Kept&) const;

  void add(Test test, std::initializer_list<std::size_t> columns) {
    tests_.push_back(test);
    columns_.insert(columns);
  }

  bool is_below_cuts(const lake::parquet::Group& group) const {
    const std::int64_t greatest = group.span_of(fixed::offset).second;
    return std::ranges::all_of(state_.cuts, [&](const Cut& cut) { return greatest < cut.rows_below; });
  }

  bool admits(const std::string& key, std::optional<std::int64_t> producer) const {
    if (!state_.selection.has_key(key)) return false;
    if (!state_.shows) return true;
    return producer && state_.shows(state_.topic, ProducerId{*producer}, std::nullopt) &&
           state_.shows(state_.topic, ProducerId{*producer}, key);
  }

  // Each key and sender is judged once. In a clustered file, most rows have those of the row before.
  void sift_by_key(const lake::Rows& rows, Kept& kept) const {
    std::map<std::array<std::int64_t, 3>, bool> verdicts;
    auto last = verdicts.end();
    std::size_t compared_end = 0;
    std::erase_if(kept, [&](std::uint32_t row) {
      if (row < compared_end) return !last->second;
      constexpr std::size_t compared_rows_max = 64;  // One column may change in each row, and another never.
      compared_end = std::min(rows.count, row + compared_rows_max);
      for (const std::size_t column : std::array<std::size_t, 3>{fixed::device, fixed::site, state_.producer_column})
        compared_end = end_of_equal_cells(rows, column, row, compared_end);
      const auto producer = rows.cell(state_.producer_column, row);
      const std::array cells{rows.cell(fixed::site, row).value_or(-1), rows.cell(fixed::device, row).value_or(-1),
                             producer.value_or(INT64_MIN)};
      if (last == verdicts.end() || last->first != cells) last = verdicts.find(cells);
      if (last == verdicts.end()) last = verdicts.emplace(cells, admits(lake::key_of(rows, row), producer)).first;
      return !last->second;
    });
  }

  void sift_by_time(const lake::Rows& rows, Kept& kept) const {
    const lake::Cells& times = rows.columns[state_.selection.time_column()];
    std::erase_if(kept,
                  [&](std::uint32_t row) { return !state_.selection.has_time(times.at(row).value_or(-1000) / 1000); });
  }

  bool counts(std::int64_t partition, std::int64_t offset) const {
    const PartitionIndex listed_in = range_of_row(state_.lost, {partition, offset, stored_ms_});
    if (!is_lost(listed_in) && offset >= state_.cut(partition).rows_below) return false;
    return !range_ || (listed_in == range_->partition && offset >= range_->from && offset < range_->to);
  }

  void sift_by_offset(const lake::Rows& rows, Kept& kept) const {
    std::erase_if(kept, [&](std::uint32_t row) {
      return !counts(rows.cell(fixed::partition, row).value_or(0), rows.cell(fixed::offset, row).value_or(0));
    });
  }

  void sift_taken_back(const lake::Rows& rows, Kept& kept) const {
    const std::string lost_topic = lost_places_topic(state_.topic);
    std::erase_if(kept, [&](std::uint32_t row) {
      const RecordPlace place{PartitionIndex{static_cast<std::int32_t>(rows.cell(fixed::partition, row).value_or(0))},
                              rows.cell(fixed::offset, row).value_or(0),
                              rows.cell(fixed::arrival_time, row).value_or(-1000) / 1000,
                              ProducerId{rows.cell(state_.producer_column, row).value_or(no_producer.value())}};
      const PartitionIndex listed_in = range_of_row(state_.lost, {place.partition.value(), place.offset, stored_ms_});
      return state_.taken_back.has(is_lost(listed_in) ? lost_topic : state_.topic, place);
    });
  }

  const Archive::State& state_;
  const std::optional<Range> range_;
  const std::int64_t stored_ms_;
  std::vector<Test> tests_;
  std::set<std::size_t> columns_;
};

Result<Sieve> sieve_for(const Archive::State& state, const lake::Piece& piece, const std::optional<Range>& range) {
  const lake::parquet::Group& group = *piece.group;
  const RecordBounds bounds{group.span_of(fixed::partition), group.span_of(fixed::offset),
                            group.span_of(state.producer_column)};
  const auto may_be_taken_back = TAKE(state.taken_back.may_have(state.topic, bounds));
  if (may_be_taken_back || state.lost.empty()) return Sieve(state, piece, range, may_be_taken_back);
  const auto may_be_among_lost = TAKE(state.taken_back.may_have(lost_places_topic(state.topic), bounds));
  return Sieve(state, piece, range, may_be_among_lost);
}

Result<lake::Rows> read_sifted(const Archive::State& state, const lake::Piece& piece,
                               std::span<const std::size_t> columns, const std::optional<Range>& range) {
  ASSERT(state.table.has_value());
  const auto sieve = TAKE(sieve_for(state, piece, range));
  std::set<std::size_t> fetched = sieve.columns();
  fetched.insert(columns.begin(), columns.end());
  auto rows = lake::read_piece(state.table->folder, state.table->metadata.columns, piece, fetched);
  if (!rows || sieve.passes_all()) return rows;
  const std::vector<std::uint32_t> kept = sieve.passing(*rows);
  for (const std::size_t column : sieve.columns())
    if (rows->uses(column) && std::ranges::find(columns, column) == columns.end()) rows->columns[column] = {};
  if (kept.size() < rows->count) rows->rearrange(kept);
  return rows;
}

}  // namespace

Result<bool> gives_every_row(const Archive& archive, const lake::Piece& piece) {
  const auto sieve = TAKE(sieve_for(archive.state(), piece, std::nullopt));
  return sieve.passes_all();
}

Result<lake::Rows> Archive::read(const lake::Piece& piece, std::span<const std::size_t> columns) const {
  return read_sifted(*state_, piece, columns, std::nullopt);
}

Result<lake::Rows> Archive::read(const lake::Piece& piece, std::span<const std::size_t> columns,
                                 const Range& range) const {
  const Range offsets = in_own_partition(state_->lost, range);
  if (offset_bounds(*piece.group, state_->producer_column).within(offsets).size() == 0) return lake::Rows{};
  return read_sifted(*state_, piece, columns, range);
}

}  // namespace edgelog::ops
