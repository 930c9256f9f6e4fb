#include "connect/source/changes.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"

namespace edgelog::connect {
namespace {

constexpr std::int64_t position_tail = 1'000;  // offsets at the topic's end that are searched first

}  // namespace

Changes::Changes(std::string name, std::string topic, LogReader& reader, LogWriter& writer, ChangeLog& log,
                 RowCache& cache, Report& report, Clock clock, const std::atomic<bool>& stop)
    : name_(std::move(name)),
      topic_(std::move(topic)),
      reader_(reader),
      log_(log),
      cache_(cache),
      report_(report),
      clock_(std::move(clock)),
      stop_(stop),
      scan_(name_, topic_, reader, report, stop),
      outbox_(name_, topic_, writer, report),
      comparison_(SIZE_MAX, scan_, outbox_),
      writer_(log, outbox_) {
  scan_.keep_alive = [this] { return log_.keep_alive(); };
  outbox_.refused = [this](const Outbox::Letter& letter) {
    comparison_.note_refused(letter);
    return log_.add_unsure(letter.key.value_or(""));
  };
}

Status Changes::run() {
  TRY(open());
  auto status = follow();
  return stop_ ? mark_topic() : status;
}

Status Changes::follow() {
  while (!stop_) {
    TRY(log_.needs_comparison() && clock_() >= next_comparison_ ? compare() : step());
    if (!log_.needs_comparison()) on_copied();
    TRY(watch_topic());
  }
  return Ok{};
}

Status Changes::open() {
  const auto last = TAKE(last_position());
  report_.state("starting", "opening the replication slot; a new one waits for all open transactions");
  const auto opened = TAKE(log_.open(ordered_ ? last : ""));
  position_ = opened.position;
  if (opened.lost) {
    note_ =
        "the replication slot was lost or the database restored: the topic is equal to the table again, but misses "
        "what happened in between";
    report_.missing.add();
    LOG(warning, "{}: {}", name_, note_);
  }
  TRY(check_topic(last));
  // The topic may be new, or may now take rows that were too large.
  return last.empty() || !log_.unsure().empty() ? log_.demand_comparison() : Ok{};
}

// The slot has forgotten what the log once acknowledged. A restored log lacks it, and so does this log if a worker of
// another one has read the slot meanwhile.
Status Changes::check_topic(const std::string& last) {
  const auto ends = TAKE(reader_.ends({topic_, 0}));
  topic_end_ = ends.end;
  const TopicMark& mark = log_.topic_mark();
  if (last >= mark.position && topic_end_ >= mark.end) return Ok{};
  // Compaction can remove our last records too, but does not move the end. After a change of the settings, the mark
  // may be another topic's.
  if (topic_end_ < mark.end && log_.continuous()) {
    note_ = "the topic has lost records: it is equal to the table again, but misses what happened in between";
    report_.missing.add();
  }
  LOG(warning, "{}: topic {} lacks records that were written; comparing it with the table", name_, topic_);
  return log_.distrust_topic();
}

Result<std::string> Changes::last_position() {
  std::string last;
  for (const auto tail : {std::optional(position_tail), std::optional<std::int64_t>()}) {
    TRY(scan_.begin(tail));
    ordered_ = reader_.positions().size() == 1;
    TRY(scan_.catch_up([&](const Record& record) -> Status {
      if (!scan_.is_ours(record)) return Ok{};
      std::string position = reader_.header(record, position_header);
      if (ordered_ || position > last) last = std::move(position);
      return Ok{};
    }));
    if (!last.empty()) break;
  }
  TRY(scan_.end());
  return last;
}

Status Changes::step() {
  if (stop_) return Error{Code::closed, "stopping"};
  auto changes = TAKE(log_.poll(milliseconds(100)));
  if (writer_.cache() == nullptr && std::any_of(changes.begin(), changes.end(), ChangeWriter::needs_cache))
    TRY(load_cache());
  if (!changes.empty()) position_ = changes.back().position;
  for (Change& change : changes) TRY(writer_.write(std::move(change)));
  TRY(outbox_.flush());
  TRY(log_.confirm());
  if (!blocked_.empty()) return scan_.progress("waiting", blocked_);
  report_.waiting.set(0);
  report_.state("running", note_.empty() ? comparison_.note() : note_);
  return Ok{};
}

Status Changes::step_until_reached() {
  while (!log_.reached()) TRY(step());
  return Ok{};
}

Status Changes::load_cache() {
  mirrored_ = false;
  TRY(cache_.clear());
  TRY(scan_.begin());
  TRY(scan_.catch_up([&](const Record& record) -> Status {
    if (!record.key) return Ok{};
    if (!record.value || !scan_.is_ours(record) || log_.unsure().contains(*record.key))
      return cache_.erase(*record.key);
    // With several partitions, changes are repeated after a restart, and a record can be newer than the change.
    return cache_.put(*record.key, *record.value, ordered_ ? "" : reader_.header(record, position_header));
  }));
  writer_.use(cache_);
  return scan_.end();
}

// The backlog and the topic are read first, so that the snapshot and its lock are held only briefly.
Status Changes::compare() {
  TRY(log_.mark());
  TRY(step_until_reached());
  const Instant begin = clock_();
  const auto read_topic = [&](bool wait_forever) -> Status {
    if (!std::exchange(mirrored_, true)) TRY(comparison_.begin());
    return comparison_.catch_up(wait_forever);
  };
  TRY(read_topic(true));
  if (const auto frozen = log_.freeze(); !frozen) {
    if (frozen.error().code != Code::locked) return frozen;
    blocked_ = "cannot compare the table yet: " + frozen.error().what;
    next_comparison_ = clock_() + milliseconds(500);
    return Ok{};
  }
  blocked_.clear();
  TRY(step_until_reached());
  TRY(read_topic(false));
  report_.state("running", "comparing the table with the topic");
  if (writer_.cache() != nullptr) TRY(cache_.clear());
  TRY(comparison_.write(log_, position_, writer_.cache()));
  TRY(log_.compared(comparison_.unsure()));
  on_copied();
  mirrored_ = false;
  // Comparisons take at most half of the time.
  next_comparison_ = clock_() + std::min(clock_() - begin, seconds(600));
  return comparison_.end();
}

// Notices a log that is gone while the table is quiet, and a topic that was deleted.
Status Changes::watch_topic() {
  if (clock_() - watched_ < seconds(5) || mirrored_) return Ok{};
  watched_ = clock_();
  std::vector<Record> none;
  reader_.poll(1'000, 1, Duration{}, none);  // serves the client's callbacks
  const auto places = reader_.partitions(topic_);
  if (!places) return places.error();
  const auto ends = TAKE(reader_.ends({topic_, 0}));
  if (ends.end < std::exchange(topic_end_, ends.end)) return log_.distrust_topic();
  return clock_() >= next_mark_ ? mark_topic() : Ok{};
}

// Seldom, because to PostgreSQL this is DDL: it fires event triggers and may be logged.
Status Changes::mark_topic() {
  if (outbox_.position().empty()) return Ok{};
  const auto ends = TAKE(reader_.ends({topic_, 0}));
  const TopicMark mark{outbox_.position(), ends.end};
  if (mark == log_.topic_mark()) return Ok{};
  next_mark_ = clock_() + seconds(600);
  return log_.set_topic_mark(mark);
}

}  // namespace edgelog::connect
