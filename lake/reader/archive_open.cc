// Finds a topic's table, divides each partition between it and the log, and names what neither can give.
#include <fmt/format.h>

#include <algorithm>

#include "lake/iceberg/holes.h"
#include "lake/iceberg/table.h"
#include "lake/reader/archive_state.h"
#include "lake/reader/holes.h"
#include "lake/reader/log_start.h"
#include "lake/reader/lost_history.h"
#include "ops/kafka/scan.h"
#include "ops/kafka/topics.h"
#include "ops/model/format.h"
#include "ops/model/happened.h"

namespace edgelog::ops {
namespace {

constexpr std::int64_t wrong_clock_ms = 86'400'000;

// A manifest has no times of arrival, but no row arrived much later than both its event_time and its commit. The
// table's age grows no faster than its writer's clock.
bool may_have_arrived(const lake::Selection& selection, const lake::DataFile& file, const lake::Metadata& table) {
  const std::int64_t committed_ms = table.clock.value() - table.age_ms + lake::stored_ms_of(file);
  return std::max(committed_ms, file.times.second / 1000) + wrong_clock_ms >= selection.from_ms;
}

// The lake announces the loss within seconds. Until then, another lake may stand in.
Status check_is_announced_table(const std::string& name, const KeptTopic& announced, const KeptTopic& present,
                                const lake::Metadata& table) {
  if (!has_lost_history(announced, present, table)) return Ok{};
  return Error{Code::io, fmt::format("the lake {} has begun this table again", printable(name))};
}

// Once there is a table, the log's ends are asked for after its version, so its positions cannot be ahead of them.
class Opening {
 public:
  Opening(Cluster& cluster, Archive::State& state, Prefer prefer, QueryResults results)
      : cluster_(cluster), state_(state), prefer_(prefer), results_(state.shows ? QueryResults::left_out : results) {}
  Status run();

 private:
  using Kind = MissingPeriod::Kind;

  Status read_log_ranges();
  bool log_is_whole() const;
  Status do_without_offers(const Error& why);
  Status open_table(const Offer& offer);
  Status open_best_table(const std::vector<Offer>& offers);
  Status cut_partitions();
  Status read_positions();
  Cut cut_of(const PartitionInLog& log, const lake::Position& position);
  bool may_have_dropped_rows_in(const Range& in_log);
  bool hides_rows_in(const Range& in_log) const;
  std::vector<lake::Hole> holes_beyond_log();
  std::vector<lake::Hole> holes_of_lost_tables() const;
  std::int64_t deleted_until_ms();
  bool was_restored_since(const KeptTopic& kept) const;
  void note_possible_rollback(const KeptTopic& kept, const std::string& cause);
  void note_unstored_events();
  void note_missing(std::optional<std::int64_t> from_ms, std::int64_t to_ms, const std::string& cause);
  void note_missing_by_restore(Kind kind, std::int64_t to_ms, const std::string& cause);

  Cluster& cluster_;
  Archive::State& state_;
  Prefer prefer_;
  const QueryResults results_;
  Topic topic_;
  std::vector<Offer> announced_;  // The opened table's figures replace those of its lake.
  std::vector<PartitionInLog> in_log_;
  std::map<std::int32_t, lake::Position> positions_;  // There are none if the table's are of another topic or log.
  std::vector<lake::Hole> holes_;
};

Status Opening::run() {
  const auto topic = TAKE(cluster_.topic(state_.topic));
  topic_ = topic;
  if (topic_.internal()) return Ok{};
  const auto all = read_offers_or_denial(cluster_);
  if (!all) return do_without_offers(all.error());
  announced_ = *all;
  const std::vector<Offer> offers = offers_of(*all, state_.topic, results_);
  if (!offers.empty()) TRY(open_best_table(offers));
  if (state_.table) return cut_partitions();
  if (offers.empty() && !holes_of_lost_tables().empty()) TRY(read_log_ranges());
  name_holes(holes_of_lost_tables(), state_);
  return Ok{};
}

// A log that has deleted nothing belongs to a later topic of the same name.
std::vector<lake::Hole> Opening::holes_of_lost_tables() const {
  std::vector<lake::Hole> holes;
  for (const Offer& offer : announced_) {
    const auto kept = offer.topics.find(state_.topic);
    const std::optional<LostHistory> lost = kept == offer.topics.end() ? std::nullopt : kept->second.lost;
    if (lost && kept->second.has_results && results_ == QueryResults::left_out) continue;
    if (!lost || (!in_log_.empty() && log_is_whole() && !lost->has_former_log)) continue;
    if (const auto hole = hole_of(*lost, announced_, state_.topic, io::wall_now().value())) holes.push_back(*hole);
  }
  return holes;
}

Status Opening::read_log_ranges() {
  auto partitions = TAKE(read_partitions(cluster_, state_.topic));
  in_log_ = std::move(partitions);
  return Ok{};
}

bool Opening::log_is_whole() const {
  return std::ranges::all_of(in_log_, [](const PartitionInLog& log) { return log.range.from == 0; });
}

// A broker denies a topic whether or not it exists. So there may be no lake, and the read must not fail.
Status Opening::do_without_offers(const Error& why) {
  TRY(read_log_ranges());
  note_missing({}, deleted_until_ms(), why.what);
  if (why.code != Code::denied || state_.missing.empty()) return Ok{};
  state_.missing[0].kind = Kind::possible;
  state_.missing[0].cause = fmt::format("if a lake keeps them, let this login read {}", lakes_topic);
  return Ok{};
}

Status Opening::open_table(const Offer& offer) {
  auto table = TAKE(open_remote_table(cluster_, offer.lake, offer.urls, topic_));
  if (table.metadata.progress.eras.empty())
    return Error{Code::io, fmt::format("no worker with union_read writes the lake {} yet", printable(offer.lake))};
  if (table.metadata.progress.has_results && results_ == QueryResults::left_out) return Ok{};
  std::vector<const lake::DataFile*> files;
  for (const lake::DataFile& file : table.files) files.push_back(&file);
  const KeptTopic& kept = offer.topics.at(state_.topic);
  const KeptTopic present = describe_table(kept, table.metadata, files, topic_.id);
  TRY(check_is_announced_table(offer.lake, kept, present, table.metadata));
  std::ranges::find(announced_, offer.lake, &Offer::lake)->topics.at(state_.topic) = present;
  if (table.metadata.progress.has_results) {
    prefer_ = Prefer::log;  // The table lacks the early results of open windows.
    const lake::Selection& asked = state_.selection;
    state_.selection = {.from_ms = asked.from_ms, .to_ms = asked.to_ms, .clock = asked.clock};
  }
  state_.producer_column = lake::producer_column_in(table.metadata.columns);
  for (const lake::DataFile& file : table.files)
    if (state_.selection.may_be_in(file) && may_have_arrived(state_.selection, file, table.metadata))
      state_.files.push_back(file);
  std::ranges::stable_sort(state_.files, {}, &lake::DataFile::times);
  state_.table = std::move(table);
  return Ok{};
}

// A lake that began later than the best one stands in only for the time since then.
Status Opening::open_best_table(const std::vector<Offer>& offers) {
  const Status first = open_table(offers[0]);
  const auto opens = [this](const Offer& offer) { return static_cast<bool>(open_table(offer)); };
  const auto opened = first ? offers.begin() : std::find_if(offers.begin() + 1, offers.end(), opens);
  TRY(read_log_ranges());
  if (first) return Ok{};
  const std::string& cause = first.error().what;
  const KeptTopic& best = offers[0].topics.at(state_.topic);
  if (opened == offers.end()) {
    note_missing({}, deleted_until_ms(), cause);
    note_missing_by_restore(Kind::restored, best.lost_until_ms, cause);
    if (was_restored_since(best)) note_missing_by_restore(Kind::unchecked, io::wall_now().value(), cause);
    note_possible_rollback(best, cause);
    return Ok{};
  }
  const KeptTopic& kept = opened->topics.at(state_.topic);
  if (kept.complete_since_ms > best.complete_since_ms || kept.oldest_ms != best.oldest_ms)
    note_missing({}, std::max(kept.complete_since_ms, kept.oldest_ms.value_or(0)), cause);
  if (kept.lost_until_ms == 0) note_missing_by_restore(Kind::restored, best.lost_until_ms, cause);
  return Ok{};
}

Status Opening::read_positions() {
  const lake::Progress& progress = state_.table->metadata.progress;
  state_.lost = lake::lost_by_restores(progress.eras, topic_.id);
  holes_ = lake::holes_among(progress.eras.lost_rows(topic_.id));
  if (progress.is_stopped || !progress.eras.follows(topic_.id)) return Ok{};
  positions_ = progress.positions;
  if (positions_.size() > in_log_.size()) {  // Partitions may just have been added.
    TRY(cluster_.refresh());
    TRY(read_log_ranges());
  }
  for (const PartitionInLog& log : in_log_)
    TRY(follow_restore(cluster_, log, positions_[log.range.partition.value()], state_.lost));
  for (const auto& [partition, position] : positions_)
    if (partition >= std::ssize(in_log_) && position.next > 0)
      state_.lost.push_back(rows_of_removed(partition, position));
  return Ok{};
}

Status Opening::cut_partitions() {
  TRY(read_positions());
  bool is_behind = false, is_ahead = state_.table->metadata.progress.is_stopped;
  for (const PartitionInLog& log : in_log_) {
    const lake::Position position = positions_.empty() ? lake::Position{} : positions_.at(log.range.partition.value());
    state_.cuts.push_back(cut_of(log, position));
    is_behind = is_behind || position.next < log.range.from;
    is_ahead = is_ahead || position.next > log.range.to;
  }
  if (is_behind) note_unstored_events();
  if (is_ahead && !state_.files.empty())
    note_missing_by_restore(Kind::restored, io::wall_now().value(),
                            "the lake cannot tell which; `edgelog status` has the remedy");
  state_.follows_lost_table = !holes_of_lost_tables().empty();
  name_holes(holes_beyond_log(), state_);
  // If the log gives everything, a damaged file must not fail the read.
  const auto has_no_rows = [](const Cut& cut) { return cut.rows_below == 0; };
  if (state_.lost.empty() && std::ranges::all_of(state_.cuts, has_no_rows)) state_.files.clear();
  return Ok{};
}

void Opening::note_unstored_events() {
  std::optional<std::int64_t> newest_ms;
  for (const lake::DataFile& file : state_.table->files)
    newest_ms = std::max(newest_ms.value_or(INT64_MIN), file.times.second / 1000);
  if (positions_.empty()) newest_ms.reset();
  const std::int64_t until_ms = deleted_until_ms();
  if (newest_ms >= until_ms) newest_ms.reset();
  const std::string cause =
      "the log has deleted events that the lake has not stored; `edgelog status` says why it is behind";
  note_missing(newest_ms, until_ms, cause);
  state_.unstored.push_back({Kind::deleted, newest_ms.value_or(INT64_MIN), until_ms - device_lead_ms_max, "", cause});
}

// The lake is preferred only if it has all that the log still has below its position.
Cut Opening::cut_of(const PartitionInLog& log, const lake::Position& position) {
  const refill::LostReads lost_reads(position.lost_reads);
  const bool may_use_all_rows = prefer_ == Prefer::lake && !positions_.empty();
  if (may_use_all_rows && log_continues(cluster_, log, position) && !may_have_dropped_rows_in(log.range) &&
      !hides_rows_in(log.range))
    return {std::max(position.next, log.range.from), INT64_MAX, lost_reads};
  return {log.range.from, log.range.from, lost_reads};
}

// Retention and repairs drop rows that were stored before a known time. A partition is stored in order, so it has none
// of their records if its first one is younger. A timestamp from the future proves nothing.
bool Opening::may_have_dropped_rows_in(const Range& in_log) {
  std::int64_t dropped_until_ms = state_.table->metadata.progress.expired_until.value();
  for (const lake::Hole& hole : holes_)
    if (hole.is_of_repair()) dropped_until_ms = std::max(dropped_until_ms, hole.stored_by_ms);
  if (dropped_until_ms == 0 || in_log.size() == 0) return false;
  const std::int64_t first_ms = first_timestamp_ms(cluster_, state_.topic, in_log).value_or(0);
  return first_ms <= dropped_until_ms + wrong_clock_ms || first_ms > io::wall_now().value();
}

// The log may still have what a repair gave up, unless a restore has taken records from it. A hole ends with the
// table's retention, as its rows would have.
std::vector<lake::Hole> Opening::holes_beyond_log() {
  const bool is_by_arrival = state_.selection.clock == lake::Selection::Clock::arrival_time;
  const bool may_log_fill = state_.lost.empty() && std::ranges::any_of(holes_, &lake::Hole::is_of_repair);
  const std::int64_t log_from_ms = may_log_fill ? deleted_until_ms() : INT64_MAX;
  std::vector<lake::Hole> holes = holes_of_lost_tables();
  for (lake::Hole hole : holes_) {
    if (hole.stored_by_ms < state_.table->metadata.progress.expired_until.value()) continue;
    if (hole.is_of_repair()) {
      if (log_from_ms == 0 || hole.from_ms >= log_from_ms) continue;
      hole.to_ms = std::min(is_by_arrival ? std::max(hole.to_ms, hole.stored_by_ms) : hole.to_ms, log_from_ms);
    }
    holes.push_back(hole);
  }
  return holes;
}

// A viewer sees no row without a sender, but may see its record.
bool Opening::hides_rows_in(const Range& in_log) const {
  const auto is_hidden = [&](const OffsetBounds& rows) { return rows.lacks_sender && rows.within(in_log).size() > 0; };
  const auto has_hidden = [&](const lake::DataFile& file) {
    const auto bounds = state_.bounds_of(file);
    return !bounds || std::ranges::any_of(*bounds, is_hidden);
  };
  return state_.shows && std::ranges::any_of(state_.files, has_hidden);
}

// A restore takes the offer back too, so its epoch shows whether the lake has run since.
bool Opening::was_restored_since(const KeptTopic& kept) const {
  const auto has_leapt = [&kept](const PartitionInLog& log) {
    return kept.epoch >= 0 && log.epoch.value() - kept.epoch >= lake::restore_leap_min;
  };
  return std::ranges::any_of(in_log_, has_leapt);
}

// A rolled-back disk looks like any restart of a lone broker, and only the lake can tell them apart. In a cluster, the
// other replicas keep the records.
void Opening::note_possible_rollback(const KeptTopic& kept, const std::string& cause) {
  const auto has_restarted = [&kept](const PartitionInLog& log) { return log.epoch.value() > kept.epoch; };
  const bool is_unchecked = kept.epoch >= 0 && std::ranges::any_of(in_log_, has_restarted);
  if (!is_unchecked || cluster_.brokers().size() > 1) return;
  add_missing(
      state_.missing,
      {Kind::possible, INT64_MIN, io::wall_now().value(),
       fmt::format("events of {} from before the broker's last start may be missing if its disk was rolled back",
                   state_.topic),
       cause, true});
}

std::int64_t Opening::deleted_until_ms() {
  const std::int64_t since_ms = log_complete_since_ms(cluster_, in_log_);
  return since_ms == 0 ? 0 : since_ms + device_lead_ms_max;
}

void Opening::note_missing(std::optional<std::int64_t> from_ms, std::int64_t to_ms, const std::string& cause) {
  if (log_is_whole() || to_ms <= state_.selection.from_ms || from_ms >= state_.selection.to_ms) return;
  add_missing(state_.missing, {Kind::deleted, from_ms.value_or(INT64_MIN), to_ms,
                               missing_sentence(state_.topic, from_ms.value_or(INT64_MIN), to_ms), cause});
}

void Opening::note_missing_by_restore(Kind kind, std::int64_t to_ms, const std::string& cause) {
  constexpr std::int64_t rounding_ms = 60'000;
  if (to_ms == 0 || to_ms <= state_.selection.from_ms) return;
  add_missing(state_.missing, {kind, INT64_MIN, to_ms,
                               fmt::format("events of {} from before {} may be missing, since the log was restored",
                                           state_.topic, minute_in_utc(to_ms + rounding_ms)),
                               cause, true});
}

}  // namespace

Result<Archive> Archive::open(Cluster& cluster, const std::string& topic, lake::Selection selection, Prefer prefer,
                              QueryResults results) {
  auto state = std::make_shared<State>(
      State{topic, std::move(selection), cluster.options().shows, TakenBack(cluster.options())});
  TRY(Opening(cluster, *state, prefer, results).run());
  return Archive(std::move(state));
}

}  // namespace edgelog::ops
