#include "streams/kafka/resume.h"

#include <fmt/format.h>

#include <set>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/rdkafka/transactions.h"
#include "common/text/history.h"
#include "common/text/iso8601.h"
#include "streams/engine/engine.h"
#include "streams/kafka/edits.h"
#include "streams/kafka/group_checkpoints.h"
#include "streams/kafka/retention.h"
#include "streams/query/grid.h"
#include "streams/query/reach.h"

namespace edgelog::streams {
namespace {

using Checkpoints = std::vector<Checkpoint>;

// A version before 0.10 has skipped the imports before its offset.
Result<Checkpoint> read_for_resuming(std::int64_t offset, const std::string& metadata) {
  auto checkpoint = read_lowered(offset, metadata);
  if (checkpoint && !metadata.empty() && checkpoint->rules == Checkpoint::unstated) checkpoint->imports_from = offset;
  return checkpoint;
}

class Resumption {
 public:
  Resumption(const Assignment& task, KafkaReader& reader, Select& select, const InputIds& ids, const UndoneList& undone)
      : task_(task),
        query_(task.query),
        reader_(reader),
        select_(select),
        ids_(ids),
        undone_(undone),
        edits_(task, reader) {}

  Result<Checkpoints> run(const rdkafka::GroupOffsets& stored, ResultMarks& marks, LakeStart& lake, Outbox& outbox,
                          const std::atomic<bool>& stop) {
    const bool moved =
        query_.windows && std::ranges::any_of(stored, [](const auto& each) { return each.second.metadata.empty(); });
    if (query_.windows && !select_.uses_previous())
      for (const Place& place : task_.inputs) unread_topics_.insert(place.topic);
    for (const auto& [place, committed] : stored)
      if (const auto checkpoint = read_for_resuming(committed.offset, committed.metadata);
          checkpoint && !committed.metadata.empty()) {
        edits_.take(place, *checkpoint);
        unread_topics_.erase(place.topic);
      }
    if (select_.uses_previous() || moved || !unread_topics_.empty() || edits_.needs_results()) TRY(read_results(stop));
    TRY(edits_.check());
    const auto first = TAKE(offsets_from(reader_, task_.inputs, no_time));
    first_ = first;
    TRY(stored.empty() ? start_without_offsets(stop) : start_from(stored));
    note_beginnings(stored);
    if (has_replaced_topic_) keep_earlier_results(outbox);
    TRY(marks.resume(stored, checkpoints_, select_.uses_previous(), outbox, stop));
    if (query_.sites) open_windows_of_new_zones();
    if (query_.windows && !select_.uses_previous()) TRY(rewind_changed_windows());
    TRY(edits_.follow_predecessor(checkpoints_, first_));
    if (looks_back(query_)) TRY(rewind_for_margins());
    TRY(check_ends());
    if (query_.windows && !select_.uses_previous()) TRY(lake.plan(checkpoints_, first_, !stored.empty(), outbox));
    TRY(fit_into_log(outbox, stop));
    for (Checkpoint& checkpoint : checkpoints_) checkpoint.split = query_.split;
    edits_.stamp(checkpoints_);
    return checkpoints_;
  }

 private:
  Status read_results(const std::atomic<bool>& stop) {
    auto places = TAKE(reader_.partitions(query_.to));
    if (select_.uses_previous()) TRY(check_result_topic());
    if (select_.uses_previous() && task_.partition) {
      TRY(check_results_align(query_, std::ssize(places), task_.topic_partitions));
      places = {{query_.to, *task_.partition}};
    }
    auto scan = TAKE(Scan::since(reader_, places, no_time));
    return scan.finish([&](const Record& record) { return take_result(record); }, stop);
  }

  Status check_result_topic() {
    const auto policy = retention_policy(reader_, query_.to, task_.environment.kafka);
    return policy ? check_results_last(query_, *policy) : Ok{};
  }

  Status take_result(const Record& record) {
    edits_.take_result(record);
    const Output result = result_of(reader_, record);
    const std::string writer = reader_.header(record, task_header);
    if ((writer == task_.name() || reader_.header(record, writer_header) == task_.name()) &&
        !is_early(query_, result)) {
      oldest_result_ = std::min(oldest_result_, result.time);
      newest_result_ = std::max(newest_result_, result.time);
      for (const std::string& topic : unread_topics_)
        has_replaced_topic_ |= ids_.is_replaced(topic, reader_.header(record, inputs_header));
    }
    if (!select_.uses_previous() || undone_.hides(reader_, record)) return Ok{};
    // Records without the header are accepted: that is how an operator corrects a total.
    if (writer.empty() || writer == task_.name()) return select_.previous().remember(result);
    return shares_topic_of_previous(query_, writer);
  }

  // Results without offsets mean that the offsets have expired.
  Status start_without_offsets(const std::atomic<bool>& stop) {
    if (newest_result_ == no_time || newest_result_ < query_.start)
      return start_at(undone_.starts_latest() ? end_of_time : query_.start);
    const Millis next = query_.windows ? query_.windows.next(newest_result_) : newest_result_ + 1;
    const auto replaced = TAKE(edits_.has_replaced_inputs());
    if (!query_.windows || select_.uses_previous()) return start_in_new_topics(next, replaced);
    const auto recreated = TAKE(has_recreated_inputs(next, stop));
    if (replaced || recreated || has_replaced_topic_) return start_with_other_inputs(next);
    LOG(warning, "{}: no committed offsets; checking the results in topic {}, and continuing after them", task_.name(),
        query_.to);
    TRY(start_at(next));
    for (Checkpoint& checkpoint : checkpoints_) {
      checkpoint.origin = 0;
      checkpoint.open = checkpoint.newest = next;
      checkpoint.first = oldest_result_;
      checkpoint.dirty.add({oldest_result_, next});  // late records may have arrived meanwhile
    }
    return Ok{};
  }

  // The offsets of a deleted topic go with it. A successor that begins after the newest result can be read from its
  // first record, which neither repeats nor skips one.
  Status start_in_new_topics(Millis next, bool reads_other_topics) {
    const auto offsets = TAKE(offsets_from(reader_, task_.inputs, next));
    if (!reads_other_topics && std::ranges::all_of(offsets, [](const auto& each) { return each.second == 0; })) {
      LOG(warning, "{}: no committed offsets, and the input is newer than all results; reading it from its start",
          task_.name());
      return start_at(no_time);
    }
    if (reads_other_topics)
      return repeats_other_inputs(query_, fmt::format("set start = \"{}\" to continue after the newest result",
                                                      text::format_iso8601(WallMillis{next})));
    return Error{Code::invalid,
                 fmt::format("{}: topic {} has results of this query, but its offsets have expired or were deleted, "
                             "so it could repeat or skip records; set start = \"{}\" to continue after the newest "
                             "result, or set the offsets of the group {}",
                             query_.path, query_.to, text::format_iso8601(WallMillis{next}), offsets_group(query_))};
  }

  // The windows before `next` cannot be computed again from the new topics, so their results stay.
  Status start_with_other_inputs(Millis next) {
    LOG(warning, "{}: the query reads other or recreated topics now; its results before {} stay as they are",
        task_.name(), text::format_iso8601(WallMillis{next}));
    TRY(start_at(next));
    for (Checkpoint& checkpoint : checkpoints_) checkpoint.open = checkpoint.newest = checkpoint.frozen = next;
    return Ok{};
  }

  // The new topic may have any part of the old one's records, so no window that has results is computed again.
  void keep_earlier_results(Outbox& outbox) {
    const Millis next = query_.windows.next(newest_result_);
    for (Checkpoint& checkpoint : checkpoints_) {
      checkpoint.frozen = std::max(checkpoint.frozen, next);
      checkpoint.open = std::max(checkpoint.open, next);
    }
    const std::string reason = fmt::format(
        "an input topic seems to have been created again, so the results before {} stay as they are, whatever it has "
        "for those "
        "windows; to compute them from the new topic, give the query a new name and a new topic in `to`",
        text::format_iso8601(WallMillis{next}));
    outbox.dead_letters.push_back(dead_letter_json(query_, {reason, *unread_topics_.begin()}));
  }

  Status start_at(Millis time) {
    const auto offsets = TAKE(offsets_from(reader_, task_.inputs, time));
    for (const Place& place : task_.inputs) checkpoints_.push_back(Checkpoint::starting_at(offsets.at(place)));
    return Ok{};
  }

  // What a query without results has not counted yet, no correction can miss. One that has lost its offsets may have
  // counted anything that was taken back.
  void note_beginnings(const rdkafka::GroupOffsets& stored) {
    const bool has_lost_offsets = stored.empty() && newest_result_ != no_time;
    for (std::size_t i = 0; i < checkpoints_.size(); ++i) {
      if (has_lost_offsets)
        checkpoints_[i].undone = 0;
      else if (!stored.contains(task_.inputs[i]))
        checkpoints_[i].began = checkpoints_[i].oldest = io::wall_now().value();
    }
  }

  // A partition that was added later has no offset, and is read from its beginning.
  Status start_from(const rdkafka::GroupOffsets& stored) {
    for (const Place& place : task_.inputs) {
      const auto found = stored.find(place);
      auto checkpoint = TAKE(found == stored.end() ? Checkpoint::starting_at(first_.at(place))
                                                   : read_for_resuming(found->second.offset, found->second.metadata));
      if (found != stored.end() && !found->second.metadata.empty())
        TRY(check_same_split(query_, checkpoint.split != 0));
      if (found != stored.end() && found->second.metadata.empty()) TRY(keep_windows_whole(place, checkpoint));
      checkpoints_.push_back(std::move(checkpoint));
    }
    return Ok{};
  }

  // An operator has moved the offset. A fresh start there would replace whole windows by parts of them, so the windows
  // that have results stay closed, and the records from that offset on correct them.
  Status keep_windows_whole(const Place& place, Checkpoint& checkpoint) {
    if (!query_.windows || select_.uses_previous() || newest_result_ == no_time) return Ok{};
    const Millis next = query_.windows.next(newest_result_);
    const auto offsets = TAKE(offsets_from(reader_, {place}, next));
    checkpoint.origin = 0;
    checkpoint.from = std::min(checkpoint.offset, offsets.at(place));
    checkpoint.open = checkpoint.newest = next;
    checkpoint.first = oldest_result_;
    return Ok{};
  }

  // Each window that begins after the last closed one is open, although a further zone's may begin before `open`.
  void open_windows_of_new_zones() {
    for (Checkpoint& checkpoint : checkpoints_) {
      if (checkpoint.open == no_time || checkpoint.grid == query_.grid) continue;
      const Windows before = windows_of_grid(checkpoint.grid);
      if (!before || parts_of_grid(checkpoint.grid).lengths != parts_of_grid(query_.grid).lengths) continue;
      checkpoint.open = query_.windows.first_from(std::max(before.pane_of(checkpoint.open - 1) + 1, checkpoint.frozen));
    }
  }

  // With longer windows than before, the oldest open one starts before the rows that `from` restores.
  Status rewind_changed_windows() {
    const Millis open = oldest_open(checkpoints_, query_.windows);
    for (std::size_t i = 0; i < checkpoints_.size(); ++i) {
      Checkpoint& checkpoint = checkpoints_[i];
      if (checkpoint.open <= open) continue;
      const auto offsets = TAKE(offsets_from(reader_, {task_.inputs[i]}, open - checkpoint.ahead));
      checkpoint.from = std::min(checkpoint.from, std::max(checkpoint.origin, offsets.begin()->second));
      checkpoint.open = open;
    }
    return Ok{};
  }

  // Views look back beyond the query's start, and a changed file may look back further than `from` reaches.
  Status rewind_for_margins() {
    Millis window = oldest_open(checkpoints_, query_.windows), ahead = 0;
    if (window == no_time && !undone_.starts_latest() && query_.start == no_time) return Ok{};
    if (window == no_time)
      window = query_.windows.first_containing(undone_.starts_latest() ? io::wall_now().value() - query_.wait
                                                                       : query_.start);
    // Earlier windows count as closed, so that the task need not keep all that `last` has to read.
    const bool has_rows =
        std::ranges::any_of(checkpoints_, [](const Checkpoint& each) { return each.newest != no_time; });
    if (undone_.starts_latest() && !has_rows)
      for (Checkpoint& checkpoint : checkpoints_) checkpoint.open = std::max(checkpoint.open, window);
    for (const Checkpoint& checkpoint : checkpoints_) ahead = std::max(ahead, checkpoint.ahead);
    const auto offsets = TAKE(offsets_needed(reader_, query_, task_.inputs, window, ahead));
    for (std::size_t i = 0; i < checkpoints_.size(); ++i)
      checkpoints_[i].from = std::min(checkpoints_[i].from, offsets.at(task_.inputs[i]));
    return Ok{};
  }

  // The time of the first record that the partition still has; end_of_time if there is none.
  Result<Millis> first_time(const Place& place, const std::atomic<bool>& stop) {
    const auto end = TAKE(offsets_from(reader_, {place}, end_of_time));
    auto scan = TAKE(Scan::between(reader_, {{place, first_.at(place)}}, end));
    std::optional<Millis> time;
    const auto take = [&](const Record& record) -> Status {
      if (!time && record.value && !text::is_history(reader_, record)) time = event_of(query_, reader_, record).time;
      return Ok{};
    };
    while (!time && !scan.done()) {
      if (stop) return Error{Code::closed, "stopped"};
      TRY(scan.step(take, milliseconds(100)));
    }
    TRY(reader_.read_from({}));
    return time.value_or(end_of_time);
  }

  // Topics that have lost no record, and yet begin after all results, are not those that gave the results.
  // This serves where the results name no ids.
  Result<bool> has_recreated_inputs(Millis next, const std::atomic<bool>& stop) {
    for (const Place& place : task_.inputs) {
      if (first_.at(place) > 0) return false;
      const auto time = TAKE(first_time(place, stop));
      if (time < next) return false;
    }
    return true;
  }

  // The results are in doubt from where the query had come, until the oldest record that is left.
  Status doubt_deleted(const Place& place, const Checkpoint& checkpoint, Outbox& outbox,
                       const std::atomic<bool>& stop) {
    const auto oldest = TAKE(first_time(place, stop));
    const Millis from = std::max<Millis>(checkpoint.done, 0),
                 to = std::max(from, std::min(oldest, io::wall_now().value())) + 1;
    outbox.doubts.push_back({{from, needs_nothing_before(query_, place.topic, to)}});
    return Ok{};
  }

  // The time from which the partition still has all records. Those that the query has not read are taken to be in
  // order.
  Result<Millis> whole_from(const Place& place, const Checkpoint& checkpoint, const std::atomic<bool>& stop) {
    const auto read = TAKE(newest_deleted(reader_, task_, place, first_.at(place), checkpoint));
    if (checkpoint.offset >= first_.at(place)) return read + 1;
    const auto oldest = first_time(place, stop);
    const auto policy = retention_policy(reader_, place.topic, task_.environment.kafka);
    TRY(oldest);
    TRY(policy);
    const Millis age = policy->by_age_only ? policy->age_max.value_or(end_of_time) : end_of_time;
    return std::max(read + 1, std::min(*oldest, io::wall_now().value() - (age == end_of_time ? 0 : age)));
  }

  // A window that has lost records of its own gets no result. One that lacks only a part of its margins does, since
  // an alarm would otherwise be silent for as long as it looks back; but that must not replace an early one.
  Status withhold_partial(const Place& place, Checkpoint& checkpoint, const std::atomic<bool>& stop) {
    const auto from = TAKE(whole_from(place, checkpoint, stop));
    const Windows& windows = query_.windows;
    const Millis begun_until = query_.early > 0 ? windows.next(io::wall_now().value()) : no_time;
    const Millis partial =
        windows.first_from(std::max(from, std::min(needs_nothing_before(query_, place.topic, from), begun_until)));
    if (partial > std::max<Millis>(checkpoint.open, 0)) checkpoint.partial = std::max(checkpoint.partial, partial);
    return Ok{};
  }

  Status check_ends() {
    const auto ends = TAKE(offsets_from(reader_, task_.inputs, end_of_time));
    for (std::size_t i = 0; i < checkpoints_.size(); ++i) {
      Checkpoint& checkpoint = checkpoints_[i];
      const Place& place = task_.inputs[i];
      if (checkpoint.offset > ends.at(place))
        return Error{Code::corrupt, fmt::format("{}-{} ends at offset {}, but the query has read it to {}; if the "
                                                "topic was replaced, delete the group {}",
                                                place.topic, place.partition, ends.at(place), checkpoint.offset,
                                                offsets_group(query_))};
      checkpoint.again = std::min(checkpoint.again, ends.at(place));
    }
    return Ok{};
  }

  Status fit_into_log(Outbox& outbox, const std::atomic<bool>& stop) {
    const bool can_withhold = query_.windows && !select_.uses_previous();
    for (std::size_t i = 0; i < checkpoints_.size(); ++i) {
      Checkpoint& checkpoint = checkpoints_[i];
      const Place& place = task_.inputs[i];
      const std::int64_t first = first_.at(place);
      if (checkpoint.from >= first) continue;
      if (can_withhold) TRY(withhold_partial(place, checkpoint, stop));
      const std::string reason =
          fmt::format("retention deleted offsets {} to {} while the query needed them; {}", checkpoint.from, first - 1,
                      can_withhold ? "their windows get no further result" : "results lack these records");
      LOG(warning, "{}: {}-{}: {}", task_.name(), place.topic, place.partition, reason);
      outbox.dead_letters.push_back(dead_letter_json(query_, {reason, place.topic, place.partition, checkpoint.from}));
      TRY(doubt_deleted(place, checkpoint, outbox, stop));
      checkpoint.from = first;
      checkpoint.offset = std::max(checkpoint.offset, first);
    }
    return Ok{};
  }

  const Assignment& task_;
  const Query& query_;
  KafkaReader& reader_;
  Select& select_;
  const InputIds& ids_;
  const UndoneList& undone_;
  Edits edits_;
  std::set<std::string> unread_topics_;  // the inputs without any checkpoint, if windows can be corrected
  bool has_replaced_topic_ = false;      // Results came from an earlier topic with the name of one of these.
  Positions first_;
  Millis oldest_result_ = end_of_time, newest_result_ = no_time;
  Checkpoints checkpoints_;
};

}  // namespace

Result<std::vector<Checkpoint>> resume(const Assignment& task, KafkaReader& reader, const rdkafka::GroupOffsets& stored,
                                       Select& select, const InputIds& ids, ResultMarks& marks, LakeStart& lake,
                                       const UndoneList& undone, Outbox& outbox, const std::atomic<bool>& stop) {
  return Resumption(task, reader, select, ids, undone).run(stored, marks, lake, outbox, stop);
}

}  // namespace edgelog::streams
