#include "lake/reader/archive.h"

#include <algorithm>
#include <mutex>

#include "lake/reader/archive_state.h"
#include "lake/rows/fixed_columns.h"

namespace edgelog::ops {
namespace {

// Any thread.
class KnownBounds {
 public:
  std::vector<OffsetBounds> find(const std::string& file) {
    const std::lock_guard lock(mutex_);
    const auto found = by_file_.find(file);
    return found == by_file_.end() ? std::vector<OffsetBounds>() : found->second;
  }
  void keep(const std::string& file, const std::vector<OffsetBounds>& bounds) {
    constexpr std::size_t files_max = 20'000;
    const std::lock_guard lock(mutex_);
    if (by_file_.size() >= files_max) by_file_.clear();
    by_file_[file] = bounds;
  }

 private:
  std::mutex mutex_;  // allow: mutex, because the requests of a console share this cache
  std::map<std::string, std::vector<OffsetBounds>> by_file_;
};

void join_bounds(std::vector<OffsetBounds>& all, const OffsetBounds& more) {
  for (OffsetBounds& known : all) {
    if (known.partitions != more.partitions || known.lacks_sender != more.lacks_sender) continue;
    known.offsets = {std::min(known.offsets.first, more.offsets.first),
                     std::max(known.offsets.second, more.offsets.second)};
    return;
  }
  all.push_back(more);
}

}  // namespace

Range OffsetBounds::within(const Range& range) const {
  const std::int64_t partition = range.partition.value();
  if (partition < partitions.first || partition > partitions.second) return {range.partition};
  return {range.partition, std::max(range.from, offsets.first), std::min(range.to - 1, offsets.second) + 1};
}

OffsetBounds offset_bounds(const lake::parquet::Group& group, std::size_t producer_column) {
  return {group.span_of(lake::fixed::partition), group.span_of(lake::fixed::offset), group.has_nulls(producer_column)};
}

// A restore may have taken a whole partition from the log.
const Cut& Archive::State::cut(std::int64_t partition) const {
  static const Cut only_rows;
  return partition >= 0 && partition < std::ssize(cuts) ? cuts[static_cast<std::size_t>(partition)] : only_rows;
}

Result<lake::OpenFile> Archive::State::open(const lake::DataFile& file) const {
  ASSERT(table.has_value());
  return lake::open_file(table->folder, table->metadata.columns, file, lake::read_tail(table->folder, file));
}

// A table that was restored from a copy may use a name again, but hardly for a file of the same size. Two lakes that
// have fetched one table may well, so the catalog's address counts too.
Result<std::vector<OffsetBounds>> Archive::State::bounds_of(const lake::DataFile& file) const {
  static KnownBounds known;
  ASSERT(table.has_value());
  const std::string identity = table->folder.url(file.name) + ' ' + std::to_string(file.bytes);
  std::vector<OffsetBounds> bounds = known.find(identity);
  if (!bounds.empty()) return bounds;
  const auto opened = TAKE(open(file));
  for (const lake::parquet::Group& group : opened.footer.groups)
    join_bounds(bounds, offset_bounds(group, producer_column));
  known.keep(identity, bounds);
  return bounds;
}

bool Archive::has_table() const { return state_->table.has_value(); }

bool Archive::has_results() const { return state_->table && state_->table->metadata.progress.has_results; }

std::optional<MissingPeriod> Archive::missing() const { return as_one(state_->missing); }

const std::vector<lake::LostRows>& Archive::lost_rows() const { return state_->lost; }

const std::vector<lake::DataFile>& Archive::files() const { return state_->files; }

const lake::Columns& Archive::columns() const {
  static const lake::Columns only_fixed = lake::fixed_columns();
  return state_->table ? state_->table->metadata.columns : only_fixed;
}

std::int64_t Archive::complete_since_ms() const {
  if (!state_->table) return 0;
  const lake::Progress& progress = state_->table->metadata.progress;
  return std::max(progress.missing_at, state_->shows ? progress.senders_since : WallMillis{}).value();
}

std::int64_t Archive::cut(PartitionIndex partition) const { return state_->cut(partition.value()).log_from; }

void Archive::leave_to_log(std::vector<Range>& ranges) const {
  for (Range& range : ranges) {
    range.from = std::max(range.from, cut(range.partition));
    range.to = std::max(range.to, range.from);
  }
}

// The lake's writer skips the same records.
bool Cut::repeats(const refill::ReadRecord& record, const refill::LostReads::HeaderOf& header_of) const {
  if (lost_reads.empty()) return false;
  return lost_reads.has_returned(record.offset) || lost_reads.has(header_of(refill::refill_header)) ||
         lost_reads.has(header_of(refill::backlog_header)) || lost_reads.repeats_by_content(record, header_of);
}

bool Archive::repeats(const EventView& event) const {
  const Cut& divided = state_->cut(event.partition.value());
  return !divided.lost_reads.empty() &&
         divided.repeats({event.offset, event.time_ms, event.key(), event.value()},
                         [&](const char* name) { return std::string(event.header(name)); });
}

Result<std::vector<lake::Piece>> Archive::pieces(const lake::DataFile& file) const {
  auto opened = TAKE(state_->open(file));
  const auto shared = std::make_shared<const lake::OpenFile>(std::move(opened));
  std::vector<lake::Piece> selected;
  for (const lake::parquet::Group& group : shared->footer.groups)
    if (state_->selection.may_be_in(group)) selected.push_back({shared, &group});
  return selected;
}

Result<Range> Archive::offsets_in(const lake::DataFile& file, const Range& range) const {
  const auto all = TAKE(state_->bounds_of(file));
  Range hull{range.partition, range.to, range.from};
  for (const OffsetBounds& bounds : all) {
    const Range part = bounds.within(in_own_partition(state_->lost, range));
    if (part.size() > 0) hull = {range.partition, std::min(hull.from, part.from), std::max(hull.to, part.to)};
  }
  return hull;
}

}  // namespace edgelog::ops
