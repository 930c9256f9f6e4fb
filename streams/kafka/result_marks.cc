#include "streams/kafka/result_marks.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/text/iso8601.h"
#include "common/uplink/names.h"
#include "streams/kafka/retention.h"

namespace edgelog::streams {
namespace {

// A mark names every partition, and every partition gets one. Beyond this, the brokers name the group after a recovery.
constexpr std::size_t marked_partitions_max = 32;
constexpr std::int64_t recovery_leap_min = 1'000;  // docs/internals/decisions/backup.md

}  // namespace

std::int64_t input_id(const Place& place) {
  constexpr std::int64_t topics = 997;
  return place.partition * topics + uplink::murmur2(place.topic) % topics;
}

ResultMarks::ResultMarks(const Assignment& task, KafkaReader& reader) : task_(task), reader_(reader) {
  for (const Place& place : task.inputs) ids_.push_back(input_id(place));
}

Status ResultMarks::refresh() {
  const auto places = TAKE(reader_.partitions(task_.query.to));
  while (epochs_.size() < places.size() && std::max(places.size(), ids_.size()) <= marked_partitions_max) {
    const auto epoch = TAKE(reader_.leader_epoch({task_.query.to, static_cast<std::int32_t>(epochs_.size())}));
    if (epoch < 0) break;
    epochs_.push_back(epoch);
  }
  if (epochs_.size() < places.size()) epochs_.clear();
  wrote_.resize(epochs_.size());
  return Ok{};
}

Status ResultMarks::resume(const rdkafka::GroupOffsets& stored, std::vector<Checkpoint>& checkpoints,
                           bool uses_previous, Outbox& outbox, const std::atomic<bool>& stop) {
  TRY(refresh());
  const auto known = std::ranges::find_if(checkpoints, [](const Checkpoint& each) { return !each.wrote.empty(); });
  if (known == checkpoints.end() || epochs_.empty()) {
    has_unmarked_ = !stored.empty() || oldest_open(checkpoints, task_.query.windows) != no_time;
    return Ok{};
  }
  has_unmarked_ = known->unmarked != 0 || known->to != task_.query.to;
  if (known->to != task_.query.to) return Ok{};
  bool has_leapt = false;
  wrote_.resize(std::max(wrote_.size(), known->wrote.size()));  // A recovery may have removed partitions.
  for (std::size_t i = 0; i < known->wrote.size(); ++i) {
    wrote_[i] = known->wrote[i].time;
    has_leapt = has_leapt || (i < epochs_.size() && epochs_[i] - known->wrote[i].epoch >= recovery_leap_min);
  }
  if (has_leapt) {
    const auto remains = TAKE(find_remains(stop));
    if (const auto lost = find_lost_results(remains)) {
      go_back(*lost, checkpoints, uses_previous, outbox);
      for (std::size_t i = 0; i < wrote_.size(); ++i) wrote_[i] = remains[i].last ? remains[i].last->time : 0;
    }
  }
  wrote_.resize(epochs_.size());
  return Ok{};
}

Result<std::vector<Remains>> ResultMarks::find_remains(const std::atomic<bool>& stop) {
  const auto policy = TAKE(retention_policy(reader_, task_.query.to, task_.environment.kafka));
  std::vector<Remains> all;
  for (const Millis wrote : wrote_) {
    const Place place{task_.query.to, static_cast<std::int32_t>(all.size())};
    Remains& remains = all.emplace_back(Remains{wrote});
    if (all.size() > epochs_.size()) continue;
    // The task's own records are stable, but may lie behind another writer's open transaction.
    const auto start = TAKE(offsets_from(reader_, {place}, no_time));
    TRY(reader_.read_from({start.begin(), start.end()}));
    const auto end = TAKE(reader_.high_watermarks());
    auto last = TAKE(last_mark(place, {start.at(place), end.at(place)}, stop));
    remains.last = std::move(last);
    if (start.at(place) > 0) remains.expired_until = io::wall_now().value() - policy.age_max.value_or(end_of_time);
  }
  TRY(reader_.read_from({}));
  return all;
}

// It reads ever longer stretches from the end, since the topic may hold years of results.
Result<std::optional<Mark>> ResultMarks::last_mark(const Place& place, Range offsets, const std::atomic<bool>& stop) {
  constexpr std::int64_t stretch_max = 1'000'000;
  const std::string name = task_.name() + ' ';
  std::optional<Mark> last;
  const auto take = [&](const Record& record) -> Status {
    const std::string header = reader_.header(record, mark_header);
    if (header.starts_with(name)) last = read_mark(std::string_view(header).substr(name.size()));
    return Ok{};
  };
  for (std::int64_t stretch = 100; !last && offsets.from < offsets.to; stretch = std::min(10 * stretch, stretch_max)) {
    const std::int64_t from = std::max(offsets.from, offsets.to - stretch);
    auto scan = TAKE(Scan::between(reader_, {{place, from}}, {{place, std::exchange(offsets.to, from)}}));
    TRY(scan.finish(take, stop));
  }
  return last;
}

void ResultMarks::go_back(const LostResults& lost, std::vector<Checkpoint>& checkpoints, bool uses_previous,
                          Outbox& outbox) {
  const Query& query = task_.query;
  const std::string period = fmt::format(
      "{}until {}", lost.last_whole ? "from " + text::format_iso8601(WallMillis{lost.last_whole->time}) + " " : "",
      text::format_iso8601(WallMillis{std::ranges::max(wrote_)}));
  const char* const obstacle = !lost.last_whole && has_unmarked_   ? "no result that is left tells where to continue"
                               : lost.some_repeat && uses_previous ? "previous() would count records twice"
                                                                   : nullptr;
  if (obstacle != nullptr) {
    const std::string reason = fmt::format(
        "a recovery has lost results in topic {} that were written {}, and they cannot be computed again: {}", query.to,
        period, obstacle);
    LOG(warning, "{}: {}", task_.name(), reason);
    outbox.doubts.push_back({{0, std::ranges::max(wrote_) + 1}});  // A lost result may have corrected any window.
    return outbox.dead_letters.push_back(dead_letter_json(query, {reason, query.to}));
  }
  LOG(warning, "{}: a recovery has lost results in topic {} that were written {}; computing them again{}", task_.name(),
      query.to, period, lost.some_repeat ? ", with some that other partitions still have" : "");
  rewind(checkpoints, ids_, lost.last_whole);
}

std::string ResultMarks::mark(const std::vector<std::size_t>& written, const std::vector<Checkpoint>& checkpoints,
                              Millis now) {
  const Millis time = std::max(now, std::ranges::max(wrote_) + 1);
  for (const std::size_t partition : written) wrote_[partition] = time;
  Mark made{time, wrote_};
  add_checkpoints(made, checkpoints, ids_);
  return task_.name() + ' ' + write_mark(made);
}

void ResultMarks::stamp(std::vector<Checkpoint>& checkpoints) const {
  for (Checkpoint& checkpoint : checkpoints) {
    checkpoint.wrote.clear();
    checkpoint.unmarked = 0;
  }
  for (std::size_t i = 0; i < wrote_.size(); ++i) checkpoints.front().wrote.push_back({epochs_[i], wrote_[i]});
  checkpoints.front().unmarked = has_unmarked_ && !wrote_.empty() ? 1 : 0;
}

}  // namespace edgelog::streams
