// Finds a topic's table, divides each partition between it and the log, and names what neither can give.
#include <fmt/format.h>

#include <algorithm>

#include "common/lake/iceberg/table.h"
#include "common/lake/requests/request.h"
#include "common/text/iso8601.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "ops/kafka/epochs.h"
#include "ops/kafka/scan.h"
#include "ops/kafka/topics.h"
#include "ops/lake/archive_state.h"
#include "ops/lake/batches.h"
#include "ops/lake/offers.h"
#include "ops/model/format.h"
#include "ops/model/happened.h"

namespace edgelog::ops {
namespace {

// A manifest has no times of arrival, but no row arrived much later than both its event_time and its commit. The
// table's age grows no faster than its writer's clock.
bool may_have_arrived(const lake::Selection& selection, const lake::DataFile& file, const lake::Metadata& table) {
  constexpr std::int64_t wrong_clock_ms = 86'400'000;
  const std::int64_t committed_ms = table.clock.value() - table.age_ms + lake::stored_ms_of(file);
  return std::max(committed_ms, file.times.second / 1000) + wrong_clock_ms >= selection.from_ms;
}

std::string minute_in_utc(std::int64_t ms) { return text::format_iso8601(WallMillis{ms}).substr(0, 16) + 'Z'; }

// The offsets, from the log's start on, whose records the table had read when a restore took them. Such an item of
// LostReads::text() is EPOCH:EPOCH:FROM:TO:0.
std::vector<Range> offsets_lost_in(const Range& in_log, const lake::Position& position) {
  std::vector<Range> lost;
  for (const std::string& item : text::split(position.lost_reads, ',')) {
    const std::vector<std::string> numbers = text::split(item, ':');
    if (numbers.size() != 5 || numbers[4] != "0") continue;
    const std::int64_t from = std::max(in_log.from, text::number_in<std::int64_t>(numbers[2]));
    const auto to = text::number_in<std::int64_t>(numbers[3]);
    if (from < to) lost.push_back({in_log.partition, from, to});
  }
  return lost;
}

// Once there is a table, the log's ends are asked for after its version, so its positions cannot be ahead of them.
class Opening {
 public:
  Opening(Cluster& cluster, Archive::State& state, Prefer prefer) : cluster_(cluster), state_(state), prefer_(prefer) {}
  Status run();

 private:
  Status read_log_ranges();
  bool log_is_whole() const;
  bool log_may_be_restored();
  Status open_table(const Offer& offer);
  void open_best_table(const std::vector<Offer>& offers);
  std::optional<lake::Position> position_in(PartitionIndex partition) const;
  void cut_partitions();
  Cut cut_of(const Range& in_log, const lake::Position& position);
  bool log_continues(const Range& in_log, const lake::Position& position);
  bool hides_rows_in(const Range& in_log) const;
  bool may_have_rows_in(const lake::DataFile& file, const Range& range) const;
  void note_unlisted_rows();
  std::optional<std::int64_t> only_retention_ms();
  std::int64_t deleted_until_ms();
  void note_missing(std::optional<std::int64_t> from_ms, std::int64_t to_ms, const std::string& cause);

  Cluster& cluster_;
  Archive::State& state_;
  const Prefer prefer_;
  Topic topic_;
  std::vector<Range> in_log_;
};

Status Opening::run() {
  const auto topic = cluster_.topic(state_.topic);
  if (!topic) return topic.error();
  topic_ = *topic;
  if (topic_.internal()) return Ok{};
  const auto all = read_offers(cluster_);
  const std::vector<Offer> offers = all ? offers_of(*all, state_.topic) : std::vector<Offer>();
  if (all && offers.empty()) return Ok{};

  TRY(read_log_ranges());
  if (prefer_ == Prefer::log && log_is_whole() && !log_may_be_restored()) return Ok{};
  if (!all) note_missing({}, deleted_until_ms(), all.error().what);
  open_best_table(offers);
  if (!state_.table) return Ok{};
  TRY(read_log_ranges());
  cut_partitions();
  if (prefer_ == Prefer::log && !state_.missing) note_unlisted_rows();
  return Ok{};
}

Status Opening::read_log_ranges() {
  auto ranges = ranges_since(cluster_, state_.topic, at_start);
  if (!ranges) return ranges.error();
  in_log_ = std::move(*ranges);
  return Ok{};
}

bool Opening::log_is_whole() const {
  return std::ranges::all_of(in_log_, [](const Range& range) { return range.from == 0; });
}

bool Opening::log_may_be_restored() {
  const auto has_leapt = [](const EpochOffset& end) {
    constexpr std::int32_t epoch_after_restore_min = 1'000;
    return end.epoch.value() >= epoch_after_restore_min;
  };
  const auto ends = ends_with_epochs(cluster_, state_.topic);
  return !ends || std::ranges::any_of(*ends, has_leapt);
}

Status Opening::open_table(const Offer& offer) {
  auto table = open_remote_table(cluster_, offer.lake, offer.urls, state_.topic);
  if (!table) return table.error();
  const lake::Eras& eras = table->metadata.progress.eras;
  if (eras.empty())
    return Error{Code::io, fmt::format("no worker with union_read writes the lake {} yet", printable(offer.lake))};
  if (table->metadata.progress.has_results) return Ok{};
  state_.producer_column = lake::producer_column_in(table->metadata.columns);
  for (const lake::DataFile* file : table->contents.files())
    if (eras.has_file(topic_.id, lake::stored_ms_of(*file)) && state_.selection.may_be_in(*file) &&
        may_have_arrived(state_.selection, *file, table->metadata))
      state_.files.push_back(*file);
  std::ranges::stable_sort(state_.files, {}, &lake::DataFile::times);
  state_.table = std::move(*table);
  return Ok{};
}

// A lake that began later than the best one stands in only for the time since then.
void Opening::open_best_table(const std::vector<Offer>& offers) {
  if (offers.empty()) return;
  const Status first = open_table(offers[0]);
  if (first) return;
  const KeptTopic& best = offers[0].topics.at(state_.topic);
  for (const Offer& offer : std::span(offers).subspan(1)) {
    if (!open_table(offer)) continue;
    const KeptTopic& kept = offer.topics.at(state_.topic);
    if (kept.complete_since_ms > best.complete_since_ms || kept.oldest_ms != best.oldest_ms)
      note_missing({}, std::max(kept.complete_since_ms, kept.oldest_ms.value_or(0)), first.error().what);
    return;
  }
  note_missing({}, deleted_until_ms(), first.error().what);
}

// Nothing if the table's positions are those of another topic or log.
std::optional<lake::Position> Opening::position_in(PartitionIndex partition) const {
  const lake::Progress& progress = state_.table->metadata.progress;
  if (progress.is_stopped || !progress.eras.follows(topic_.id)) return std::nullopt;
  const auto stored = progress.positions.find(partition.value());
  return stored == progress.positions.end() ? lake::Position{} : stored->second;
}

void Opening::cut_partitions() {
  bool is_behind = false;
  for (const Range& in_log : in_log_) {
    const auto position = position_in(in_log.partition);
    state_.cuts.push_back(position ? cut_of(in_log, *position) : Cut{in_log.from, in_log.from});
    is_behind = is_behind || (position ? position->next : 0) < in_log.from;
  }
  if (!is_behind) return;
  std::optional<std::int64_t> newest_ms;
  for (const lake::DataFile* file : state_.table->contents.files())
    newest_ms = std::max(newest_ms.value_or(INT64_MIN), file->times.second / 1000);
  if (!position_in(PartitionIndex{0})) newest_ms.reset();
  const std::int64_t until_ms = deleted_until_ms();
  note_missing(newest_ms < until_ms ? newest_ms : std::nullopt, until_ms,
               "the log has deleted events that the lake has not stored; `edgelog status` says why it is behind");
}

Cut Opening::cut_of(const Range& in_log, const lake::Position& position) {
  const text::LostReads lost_reads(position.lost_reads);
  if (prefer_ == Prefer::lake && log_continues(in_log, position) && !hides_rows_in(in_log))
    return {std::max(position.next, in_log.from), INT64_MAX, lost_reads};
  return {in_log.from, in_log.from, lost_reads};
}

// After a restore, the log has other records below the table's position, until the writer has noticed.
bool Opening::log_continues(const Range& in_log, const lake::Position& position) {
  if (position.next > in_log.to) return false;
  if (position.last < in_log.from) return true;
  bool is_same = false;
  const auto compare = [&](std::int64_t offset, std::int64_t time_ms, const record::RecordView& one) {
    const EventView event{.record = one};
    if (offset == position.last) is_same = lake::record_hash(time_ms, event.key(), event.value()) == position.hash;
  };
  const auto batches = fetch_batches(cluster_, {state_.topic, in_log.partition, position.last}, 1);
  return batches && batches->visit_records(compare) && is_same;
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

bool Opening::may_have_rows_in(const lake::DataFile& file, const Range& range) const {
  const auto overlaps = [&](const OffsetBounds& rows) { return rows.within(range).size() > 0; };
  const auto bounds = state_.bounds_of(file);
  return !bounds || std::ranges::any_of(*bounds, overlaps);
}

// A restored log gives its offsets out again, so whoever reads them there passes the rows that had them before. Only
// reading all of it would tell whether the sites have sent those again. The period has no `cause`, since nothing is
// out of order and trying again does not help.
void Opening::note_unlisted_rows() {
  std::vector<Range> lost;
  for (const Range& in_log : in_log_)
    for (const Range& range : offsets_lost_in(in_log, position_in(in_log.partition).value_or(lake::Position{})))
      lost.push_back(range);
  std::set<std::int64_t> times_ms;
  for (const lake::DataFile& file : state_.files)
    if (std::ranges::any_of(lost, [&](const Range& range) { return may_have_rows_in(file, range); }))
      times_ms.insert({file.times.first / 1000, file.times.second / 1000});
  if (times_ms.empty()) return;
  constexpr std::int64_t one_minute_ms = 60'000;
  const std::int64_t now_ms = io::wall_now().value();
  const std::int64_t from_ms = std::clamp<std::int64_t>(*times_ms.begin(), 0, now_ms);
  const std::int64_t to_ms = std::clamp<std::int64_t>(*times_ms.rbegin(), 0, now_ms) + one_minute_ms;
  const std::string sentence = fmt::format(
      "some events of {} between {} and {} may be missing here, because the server was restored from a backup; charts "
      "and `edgelog query` have them",
      state_.topic, minute_in_utc(from_ms), minute_in_utc(to_ms));
  state_.missing = MissingPeriod{from_ms, to_ms, sentence, ""};
}

// Nothing if the settings are unknown, or if the topic also deletes by size.
std::optional<std::int64_t> Opening::only_retention_ms() {
  const auto settings = topic_settings(cluster_, state_.topic);
  if (!settings) return std::nullopt;
  const auto limit = [&](const std::string& name) {
    const TopicSetting* const setting = find_named(*settings, name);
    return setting != nullptr ? text::number_in<std::int64_t>(setting->value) : unknown;
  };
  if (limit("retention.bytes") >= 0 || limit("retention.ms") < 0) return std::nullopt;
  return limit("retention.ms");
}

// What a partition has deleted is older than its first event. Retention by time cuts all alike, so a quiet partition
// then does not count. The first event may also be a late one, from before the retention.
std::int64_t Opening::deleted_until_ms() {
  const std::int64_t now_ms = io::wall_now().value();
  std::set<std::int64_t> firsts_ms;
  for (const Range& range : in_log_) {
    if (range.from == 0) continue;
    const auto first = fetch_batches(cluster_, {state_.topic, range.partition, range.from}, 1);
    firsts_ms.insert(first && !first->all.empty() ? first->all[0].header.base_timestamp : now_ms);
  }
  if (firsts_ms.empty()) return 0;
  const auto retention_ms = only_retention_ms();
  const std::int64_t until_ms =
      retention_ms ? std::max(*firsts_ms.begin(), now_ms - *retention_ms) : *firsts_ms.rbegin();
  return std::min(until_ms, now_ms) + device_lead_ms_max;
}

void Opening::note_missing(std::optional<std::int64_t> from_ms, std::int64_t to_ms, const std::string& cause) {
  if (log_is_whole() || to_ms <= state_.selection.from_ms || from_ms >= state_.selection.to_ms) return;
  if (state_.missing) {
    from_ms.reset();
    to_ms = std::max(to_ms, state_.missing->to_ms);
  }
  const std::string period = from_ms ? fmt::format("between {} and {}", minute_in_utc(*from_ms), minute_in_utc(to_ms))
                                     : "from before " + minute_in_utc(to_ms);
  state_.missing = MissingPeriod{from_ms.value_or(INT64_MIN), to_ms,
                                 fmt::format("events of {} {} are missing", state_.topic, period), cause};
}

}  // namespace

Result<Archive> Archive::open(Cluster& cluster, const std::string& topic, lake::Selection selection, Prefer prefer) {
  auto state = std::make_shared<State>(State{topic, std::move(selection), cluster.options().shows});
  TRY(Opening(cluster, *state, prefer).run());
  return Archive(std::move(state));
}

}  // namespace edgelog::ops
