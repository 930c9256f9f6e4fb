// The part of WebhookSink that sends the records of `edgelog replay`, at least once like all others. The worker that
// has the first partition of the request's topic sends all of them.
#include <algorithm>

#include "common/base/log.h"
#include "connect/sink/webhook_sink.h"

namespace edgelog::connect {

// Each worker commits the mark that it knows, and the greatest counts.
Status WebhookSink::recall_replays() {
  const auto mark = TAKE(replays_.mark_in_group());
  replay_mark_ = std::max(replay_mark_, mark);
  reader_.set_commit_metadata(mark_metadata(replay_mark_));
  return Ok{};
}

// A failure only postpones the replay, so that it cannot hold up new records.
bool WebhookSink::replays(const std::atomic<bool>& stop) {
  if (clock_() < replay_at_ || outages_ != reader_.outages()) return false;
  replay_at_ = clock_() + seconds(1);
  auto replay = replays_.next(replay_mark_);
  if (!replay || !recall_replays() || replay_mark_ >= replay->id) return false;
  const Place first{replay->topic, 0};
  if (!next_.contains(first) && !fate_of_unassigned(reader_, topics_, first)) return false;
  assignment_generation_ = 0;
  const Positions next = next_;
  if (const Status status = work_on(*replay, next, stop); !status) {
    LOG(warning, "{}: cannot replay dead letters: {}; retrying in 10 s", name_, status.error().what);
    replay_at_ = clock_() + seconds(10);
    return true;
  }
  replay_mark_ = replay->id;
  reader_.set_commit_metadata(mark_metadata(replay_mark_));
  reader_.commit({next.begin(), next.end()});
  return true;
}

Status WebhookSink::work_on(Replay& replay, const Positions& next, const std::atomic<bool>& stop) {
  for (const auto& [partition, all] : replay.records) {
    const Place place{replay.topic, partition};
    std::string& fates = replay.fates[partition];
    const auto own = next.find(place);
    if (const auto fate = own == next.end() ? fate_of_unassigned(reader_, topics_, place) : std::nullopt)
      fates.resize(all.size(), *fate);
    while (fates.size() < all.size()) {
      const auto part = std::span(all).subspan(fates.size(), std::min(fetched_records_max, all.size() - fates.size()));
      const auto more = replay_part(
          {place, part, own == next.end() ? INT64_MAX : own->second, replaces(), [&stop] { return !stop; }}, stop);
      TRY(more);
      fates += *more;
    }
  }
  return replays_.report(replay);
}

// Returns the fates. A record that the sink has yet to read is sent in the ordinary way.
Result<std::string> WebhookSink::replay_part(const Fetch& fetch, const std::atomic<bool>& stop) {
  auto fetched = TAKE(fetch_listed(reader_, fetch));
  const auto erased = TAKE(erasures_.covered(fetched.records));
  std::string fates = fetched.fates(fetch.listed, fate::replayed);
  std::map<std::int64_t, char> others;
  records_.clear();
  for (Record& record : fetched.records) {
    if (erased.contains(&record))
      others[record.offset] = fate::missing;
    else if (is_old_alarm(record))
      others[record.offset] = fate::muted;
    else
      records_.push_back(std::move(record));
  }
  replayed_fates_ = &others;
  const Status delivered = deliver_records(stop);
  replayed_fates_ = nullptr;
  TRY(delivered);
  for (std::size_t i = 0; i < fates.size(); ++i) {
    if (fetch.listed[i].offset >= fetch.end) fates[i] = fate::replayed;
    if (others.contains(fetch.listed[i].offset)) fates[i] = others.at(fetch.listed[i].offset);
  }
  return fates;
}

}  // namespace edgelog::connect
