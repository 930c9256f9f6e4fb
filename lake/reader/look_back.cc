#include "lake/reader/look_back.h"

#include <algorithm>

#include "common/refill/lost_reads.h"
#include "lake/reader/row_search.h"

namespace edgelog::ops {
namespace {

bool lacks_deleted_events(const MissingPeriods& missing) {
  return std::ranges::count(missing, MissingPeriod::Kind::deleted, &MissingPeriod::kind) > 0;
}

// Whether one of the cursors is behind all lost rows, and no older than that.
bool have_passed_lost_rows(std::span<const Bookmark> cursors, Bookmark::Age age) {
  return std::ranges::any_of(cursors,
                             [age](const Bookmark& one) { return one.has_passed_lost_rows() && one.age <= age; });
}

bool all_take_lost_rows(std::span<const Bookmark> cursors, AllLostRows lost) {
  return std::ranges::all_of(cursors, [lost](const Bookmark& one) { return one.takes_lost_rows(lost); });
}

}  // namespace

lake::Selection selection_of(const Search& search) {
  using Clock = lake::Selection::Clock;
  lake::Selection selection{.within = search.within,
                            .key_prefix = std::string(search.filter.key_start()),
                            .from_ms = search.period().from_ms,
                            .to_ms = search.period().to_ms,
                            .clock = search.happened == sites::Period{} ? Clock::arrival_time : Clock::event_time};
  if (search.filter.whole_key) selection.keys = {search.filter.key};
  if (selection.within.empty() && !search.filter.key_path().empty())
    selection.within.emplace_back(search.filter.key_path());
  return selection;
}

void LookBack::widen(std::vector<Range>& ranges, std::int64_t only, std::int64_t offset) {
  only_partition_ = only;
  first_offset_ = offset;
  for (Range& range : ranges) {
    log_from_[range.partition] = range.from;
    if (only == unknown || only == range.partition.value()) range.from = offset;
  }
}

void LookBack::keep_to_log(std::vector<Range>& ranges) const {
  for (Range& range : ranges)
    range.from = is_lost(range.partition) ? range.to : std::max(range.from, log_from_.at(range.partition));
}

void LookBack::attach(const Cluster& cluster, Search& search) {
  ASSERT(!archive_ && "it is opened once");
  login_ = cluster.options();
  topic_ = search.topic;
  Search in_period = search;
  if (search.period() == sites::Period{}) in_period.happened = happened_;
  selection_ = selection_of(in_period);
  search.earlier = this;
}

LookBack::Need LookBack::need_of(const std::vector<Range>& ranges, std::span<const Bookmark> cursors) const {
  const auto reaches_back = [this](const Range& range) {
    return range.size() > 0 && range.from < end(range.partition);
  };
  if (std::ranges::any_of(ranges, reaches_back)) return Need::all_rows;
  return have_passed_lost_rows(cursors, Bookmark::Age::earlier_epochs) ? Need::nothing : Need::lost_rows;
}

// Any new epoch may be that of a disk that was rolled back, so the lake is asked once after each.
Status LookBack::open(Cluster& cluster, Search& search, std::vector<Range>& ranges, std::span<const Bookmark> cursors) {
  attach(cluster, search);
  need_ = need_of(ranges, cursors);
  if (need_ == Need::nothing && have_passed_lost_rows(cursors, Bookmark::Age::present_epochs)) {
    if (all_take_lost_rows(cursors, {})) refills_ = Refills::from_rows;
    lost_until_ms_ = cursors.back().lost_until_ms();
    keep_to_log(ranges);
    return Ok{};
  }
  TRY(open_history(cluster));
  lost_ = archive_->lost_rows();
  if (!lost_.empty() && all_take_lost_rows(cursors, lost_)) add_lost_ranges(ranges, cursors);
  if (archive_->files().empty()) keep_to_log(ranges);
  return Ok{};
}

void LookBack::add_lost_ranges(std::vector<Range>& ranges, std::span<const Bookmark> cursors) {
  refills_ = Refills::from_rows;
  lost_until_ms_ = lost_.back().noticed_ms;
  if (std::ranges::any_of(ranges, is_lost, &Range::partition)) return;
  std::vector<Range> more = lost_ranges(lost_);
  for (std::size_t i = 0; i < more.size(); ++i) {
    const bool is_wanted = only_partition_ == unknown || only_partition_ == lost_[i].partition;
    more[i].from = is_wanted ? std::min(std::max(more[i].from, first_offset_), more[i].to) : more[i].to;
  }
  for (const Bookmark& cursor : cursors) {
    cursor.narrow(lost_, more);
    has_gone_back_ = has_gone_back_ || !cursor.fits(lost_);
  }
  ranges.insert(ranges.end(), more.begin(), more.end());
}

void LookBack::adopt(const Cluster& cluster, Search& search, const History& history) {
  attach(cluster, search);
  need_ = Need::all_rows;
  keep(history);
  if (archive_->lost_rows().empty()) return;
  refills_ = Refills::from_rows;
  lost_until_ms_ = archive_->lost_rows().back().noticed_ms;
}

void LookBack::keep(const History& history) {
  archive_ = history.archive();
  missing_ = history.missing();
}

Status LookBack::open_history(Cluster& cluster) {
  const auto history = TAKE(History::open(cluster, topic_, selection_, Prefer::log, QueryResults::included));
  keep(history);
  return Ok{};
}

// The caller is in the middle of a response, so this needs a connection of its own.
void LookBack::open_for_refills() {
  Cluster cluster(login_);
  const Status reached = cluster.refresh(topic_);
  const auto history =
      reached ? History::open(cluster, topic_, selection_, Prefer::log, QueryResults::included) : reached.error();
  if (history && history->archive().has_table()) {
    for_refills_ = history->archive();
    return;
  }
  refills_ = Refills::from_log;
  has_gone_back_ = true;
  need_ = Need::lost_rows;
  if (history) keep(*history);  // It says why.
}

// A batch whose acknowledgement died with the server comes again without the header.
bool LookBack::repeats(const EventView& event) {
  if (refills_ == Refills::from_log) return false;
  if (archive_) return archive_->repeats(event);
  if (event.time_ms > lost_until_ms_ && event.header(refill::refill_header).empty()) return false;
  if (!for_refills_) open_for_refills();
  return for_refills_ && for_refills_->repeats(event);
}

Status LookBack::renew(Cluster& cluster) {
  TRY(open_history(cluster));
  return lacks_deleted_events(missing_) ? as_one(missing_)->error() : Status(Ok{});
}

std::vector<std::int64_t> LookBack::positions(std::span<const Range> ranges, RangeSide side) const {
  return refills_ == Refills::from_rows ? lost_positions(lost_, lost_until_ms_, ranges, side)
                                        : std::vector<std::int64_t>();
}

MissingPeriods LookBack::missing() const {
  MissingPeriods needed = missing_;
  std::erase_if(needed, [this](const MissingPeriod& period) {
    return need_ == Need::nothing || (need_ == Need::lost_rows && !period.is_of_restore);
  });
  return needed;
}

bool LookBack::makes_up_for_retention() const {
  return archive_ && archive_->has_table() && !lacks_deleted_events(missing_) && archive_->complete_since_ms() == 0;
}

std::int64_t LookBack::end(PartitionIndex partition) const {
  if (is_lost(partition)) return INT64_MAX;
  return std::max(log_from_.at(partition), archive_ ? archive_->cut(partition) : 0);
}

std::optional<std::int64_t> LookBack::ended_ms(PartitionIndex partition) const {
  const lake::LostRows* const lost = find_lost_rows(lost_, partition);
  return lost != nullptr ? std::optional(lost->noticed_ms) : std::nullopt;
}

Result<LookBack::Step> LookBack::read_some(const Search& search, Range& range, std::size_t bytes_max) const {
  ASSERT(archive_.has_value());
  return search_rows(*archive_, search, range, bytes_max);
}

}  // namespace edgelog::ops
