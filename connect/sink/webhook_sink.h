#pragma once
// Posts each record of a topic to a URL, in order within a partition, at least once: after a kill, some are posted
// again with the same Idempotency-Key. Its offsets are the consumer group's. One thread: run().
#include <atomic>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/base/time.h"
#include "common/worker/backoff.h"
#include "connect/port/erasures.h"
#include "connect/port/log.h"
#include "connect/port/report.h"
#include "connect/port/webhook.h"
#include "connect/sink/dead_letters.h"
#include "connect/sink/health.h"
#include "connect/sink/listed_records.h"

namespace edgelog::connect {

class WebhookSink {
 public:
  using Clock = std::function<Instant()>;
  WebhookSink(std::string name, std::vector<std::string> topics, LogReader& reader, DeadLetters& dead_letters,
              Erasures& erasures, Replays& replays, Webhook& webhook, Report& report, Clock clock)
      : name_(std::move(name)),
        topics_(std::move(topics)),
        reader_(reader),
        dead_letters_(dead_letters),
        erasures_(erasures),
        replays_(replays),
        webhook_(webhook),
        report_(report),
        clock_(std::move(clock)),
        health_(reader, report, clock_) {}
  virtual ~WebhookSink() = default;

  // Until `stop` is set, or the reader has to be replaced.
  Status run(const std::atomic<bool>& stop);

 protected:
  virtual std::size_t records_at_once() const { return 100; }
  // Delivers what was polled. If it fails, next_ says how far it came.
  virtual Status deliver_records(const std::atomic<bool>& stop);
  Status give_up(const Record& record, const std::string& stage, const std::string& reason);
  void step(const std::atomic<bool>& stop);
  bool gives_up(const Webhook::Reply& reply, const Place& place);
  Status begin();
  Status deliver_unless_erased(const std::atomic<bool>& stop);
  Result<std::string> idempotency_key(const Record& record);
  // Ok when the record is delivered or is a dead letter.
  Status deliver(const Record& record);
  void pause(const std::string& reason, Duration least);

  virtual Replaces replaces() const { return Replaces::nothing; }
  // The receiver may act on an alarm, so a replay leaves it out.
  virtual bool is_old_alarm(const Record& record) const { return !reader_.header(record, "edgelog.alarm").empty(); }
  Status recall_replays();
  // True if it has worked on a replay, after which the sink begins again.
  bool replays(const std::atomic<bool>& stop);
  Status work_on(Replay& replay, const Positions& next, const std::atomic<bool>& stop);
  Result<std::string> replay_part(const Fetch& fetch, const std::atomic<bool>& stop);

  std::string name_;
  std::vector<std::string> topics_;
  LogReader& reader_;
  DeadLetters& dead_letters_;
  Erasures& erasures_;
  Replays& replays_;
  Webhook& webhook_;
  Report& report_;
  Clock clock_;
  Health health_;
  worker::Backoff backoff_;
  std::uint64_t assignment_generation_ = 0, outages_ = 0;
  Instant retry_{};
  Duration asked_{};  // how long the server wants to be left alone
  std::map<Place, std::int64_t> next_;
  Positions reused_from_;         // the first offset that a restore has given out again
  std::map<Place, int> failing_;  // partitions whose next record has failed, and how often with 409
  std::vector<Record> records_;
  std::int64_t replay_mark_ = 0;
  Instant replay_at_{};
  std::map<std::int64_t, char>* replayed_fates_ = nullptr;  // by offset, while records_ are those of a replay
};

}  // namespace edgelog::connect
