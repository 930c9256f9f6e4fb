#include "streams/runtime/chained_alarms.h"

#include <algorithm>
#include <filesystem>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/text/history.h"
#include "streams/kafka/table_feed.h"
#include "streams/query/reach.h"
#include "streams/runtime/defaults.h"

namespace edgelog::streams {
namespace {

// Other alarms wait meanwhile. So the passes get this long at once, and a tenth of the thread in the long run.
constexpr Duration passes_time_max = seconds(30);
constexpr std::int64_t passes_share = 10;
constexpr Millis timestamp_slack = 600'000;  // between a record's timestamp and its event time
constexpr std::size_t judged_alarms_max = 100'000;

bool is_new_alarm(const Output& result) { return !result.again && would_raise_alarm(result); }

Range times_of_alarms(const std::set<std::pair<Millis, std::string>>& alarms) {
  return {alarms.begin()->first, alarms.rbegin()->first + 1};
}

Range timestamps_near(Range times) { return {times.from - timestamp_slack, times.to + timestamp_slack}; }

// The records of `topic` on which the results with these times rest. `last` and a counter look back for weeks, and no
// erased record may be used for that long, so they get one window.
Range input_times(const Query& query, const std::string& topic, Range times) {
  if (!query.windows) return times;
  Millis back = query.windows.size + query.session.cut.size;
  for (const Source& source : query.sources) back = std::max(back, source.before);
  const Millis from = std::max(needed_from(query, topic, times.from), times.from - back);
  return {from, std::min(times.to + reach_of(query, topic), io::wall_now().value() + timestamp_slack)};
}

// Computes the results with some times from records in any order.
class PeriodRun {
 public:
  PeriodRun(const Query& query, Select& select, const std::string& directory, Range times,
            std::function<Status(const Output&)> take)
      : query_(query), evaluator_(query, select), store_(query, directory), times_(times), take_(std::move(take)) {
    evaluator_.relay().begin_recall(no_time);
  }

  Status take(Event event) {
    event.book_reading(query_);
    if (!evaluator_.time_fault(event, now_).empty()) return Ok{};
    std::string fault;
    TRY(evaluator_.decode_for_all(event, true, fault, [&](const StoredRow& row) {
      if (!query_.windows) return evaluator_.run_record(event, row.row);
      return store_.add(query_.windows.pane_of(event.time), row, true);
    }));
    return query_.windows ? store_.relieve() : deliver();
  }

  Status take_result(const std::string& writer, const std::string& topic, const Output& result) {
    const auto source = std::ranges::find(query_.sources, topic, &Source::topic) - query_.sources.begin();
    Event event{static_cast<std::size_t>(source), 0, results_++, result.time, result.time, result.key, result.value};
    const std::string row = std::to_string(result.row);
    event.use_headers(query_, {.task = writer, .row = row});
    return take(event);
  }

  Status finish() {
    if (!query_.windows) return Ok{};
    const Millis first = query_.windows.first_from(times_.from);
    if (query_.empty) store_.run_empty_from(first);
    for (Millis at = store_.next_to_run(first); at < times_.to; at = store_.next_to_run(query_.windows.next(at))) {
      TRY(evaluator_.run_window(store_, at));
      TRY(deliver());
      TRY(store_.drop_before(query_.windows.next(at)));
    }
    return Ok{};
  }

 private:
  Status deliver() {
    const Outbox outbox = std::exchange(evaluator_.outbox(), {});
    for (const Output& result : outbox.results) TRY(take_(result));
    return Ok{};
  }

  const Query& query_;
  Evaluator evaluator_;
  WindowStore store_;
  const Range times_;
  const std::function<Status(const Output&)> take_;
  const Millis now_ = io::wall_now().value();
  std::int64_t results_ = 0;
};

Status check_deadline(Instant deadline) {
  return io::boottime_now() < deadline ? Status(Ok{}) : Error{Code::timeout, "computing its period takes too long"};
}

}  // namespace

void ChainedAlarms::spare(std::vector<Output>& results, rd_kafka_t* asker) {
  if (task_.query.alarm.empty()) return;
  if (is_spared_.size() > judged_alarms_max) is_spared_.clear();
  std::set<Alarm> doubtful;
  for (const Output& result : results) {
    const auto judged = is_spared_.find({result.time, result.key});
    if (is_new_alarm(result) && (judged == is_spared_.end() || judged->second))
      doubtful.emplace(result.time, result.key);
  }
  if (doubtful.empty()) return;
  if (const Status judged = judge(doubtful, asker); !judged && !stop_)
    LOG(warning, "{}: cannot tell whether an erasure has caused an alarm: {}; raising it", task_.name(),
        judged.error().what);
  for (Output& result : results)
    if (const auto judged = is_spared_.find({result.time, result.key}); judged != is_spared_.end())
      result.again |= judged->second && would_raise_alarm(result);
}

// The pass without the erased records has to give the alarm too, since the log may have lost others.
Status ChainedAlarms::judge(const std::set<Alarm>& alarms, rd_kafka_t* asker) {
  const auto is_doubtful = TAKE(may_lack_erased(task_.query, times_of_alarms(alarms), asker));
  if (!is_doubtful) return Ok{};
  const Instant began = io::boottime_now();
  rested_at_ = std::max(rested_at_, began);
  const Instant deadline = began + Duration{passes_time_max.value() - (rested_at_ - began).value() / passes_share};
  std::set<Alarm> rest = alarms;
  const auto real = raised_among(alarms, {true, deadline});
  if (real) std::erase_if(rest, [&](const Alarm& alarm) { return real->contains(alarm); });
  const auto caused = real ? raised_among(rest, {false, deadline}) : real;
  rested_at_ = rested_at_ + Duration{(io::boottime_now() - began).value() * passes_share};
  TRY(caused);
  for (const Alarm& alarm : alarms) is_spared_[alarm] = caused->contains(alarm);
  return Ok{};
}

// None if another service runs one of them, so that the topic has to be read as it is.
std::vector<std::string> ChainedAlarms::writers_with_files(const Query& reader, const std::string& topic) const {
  const auto links = task_.environment.links();
  std::vector<std::string> names = links->writers(reader.name, topic);
  if (!std::ranges::all_of(names, [&](const std::string& name) { return links->has_file_of(name); })) names.clear();
  return names;
}

Result<ChainedAlarms::Writer*> ChainedAlarms::follow_writer(const std::string& name, rd_kafka_t* asker) {
  auto query = TAKE(read_query(std::filesystem::path(task_.query.path).replace_filename(name + ".toml")));
  if (const auto known = writers_.find(name); known != writers_.end() && known->second.query.text != query.text)
    writers_.erase(known);
  Writer& writer = writers_.try_emplace(name, task_.environment.kafka, std::move(query)).first->second;
  TRY(writer.undone.read_on(asker, stop_));
  for (const UndoneList::Change& change : writer.undone.take_changes())
    for (const auto& [place, records] : change.places)
      for (const auto& [offset, timestamp] : records) writer.erased.add({timestamp, timestamp + 1});
  return &writer;
}

// It also brings `writers_` up to date for the passes.
Result<bool> ChainedAlarms::may_lack_erased(const Query& reader, Range times, rd_kafka_t* asker) {
  bool may_lack = false;
  for (const std::string& topic : reader.topics())
    for (const std::string& name : writers_with_files(reader, topic)) {
      const auto writer = TAKE(follow_writer(name, asker));
      const Range results = input_times(reader, topic, times);
      const auto is_further_up = TAKE(may_lack_erased(writer->query, results, asker));
      may_lack |= is_further_up || std::ranges::any_of(writer->query.topics(), [&](const std::string& input) {
                    return writer->erased.overlaps(timestamps_near(input_times(writer->query, input, results)));
                  });
    }
  return may_lack;
}

Result<std::set<ChainedAlarms::Alarm>> ChainedAlarms::raised_among(const std::set<Alarm>& alarms, Pass pass) {
  std::set<Alarm> raised;
  if (alarms.empty()) return raised;
  TRY(run_query(task_.query, undone_, times_of_alarms(alarms), pass, [&](const Output& result) -> Status {
    if (would_raise_alarm(result) && alarms.contains({result.time, result.key}))
      raised.emplace(result.time, result.key);
    return check_deadline(pass.deadline);
  }));
  return raised;
}

Status ChainedAlarms::run_query(const Query& query, const UndoneList& undone, Range times, Pass pass,
                                const Take& take) {
  TRY(check_deadline(pass.deadline));
  const auto select = TAKE(open_select(query, task_.environment.data, stop_));
  for (std::size_t i = 0; i < query.tables.size(); ++i)
    if (!query.tables[i].topic.empty())
      TRY(TableFeed(query.tables[i], select->table(i), undone).open(task_.environment.kafka, query, stop_));
  PeriodRun run(query, *select, task_.environment.data, times, take);
  for (const std::string& topic : query.topics()) {
    const Range needed = input_times(query, topic, times);
    const std::vector<std::string> writers = writers_with_files(query, topic);
    if (writers.empty())
      TRY(read_topic(query, undone, topic, needed, pass, [&](const Event& event) { return run.take(event); }));
    for (const std::string& name : writers)
      TRY(run_writer(name, needed, pass, [&](const Output& result) { return run.take_result(name, topic, result); }));
  }
  return run.finish();
}

Status ChainedAlarms::run_writer(const std::string& name, Range times, Pass pass, const Take& take) {
  const auto writer = writers_.find(name);
  if (writer == writers_.end()) return Error{Code::not_found, "the query " + name + " has only just been added"};
  const Query& file = writer->second.query;
  const auto select = TAKE(open_select(file, task_.environment.data, stop_));
  const auto settled =
      TAKE(settle_defaults({task_.environment, file, std::nullopt, {}, 1, keeps_to_sites(file, *select)}, stop_));
  return run_query(settled.query, writer->second.undone, times, pass, [&](const Output& result) -> Status {
    TRY(check_deadline(pass.deadline));
    return take(result);
  });
}

// Late records may lie anywhere up to the end.
Status ChainedAlarms::read_topic(const Query& query, const UndoneList& undone, const std::string& topic, Range times,
                                 Pass pass, const std::function<Status(const Event&)>& take) {
  const auto reader = TAKE(open_reader(task_.environment.kafka, query));
  const auto places = TAKE(reader->partitions(topic));
  auto scan = TAKE(Scan::since(*reader, places, timestamps_near(times).from));
  scan.set_timeout(pass.deadline - io::boottime_now());
  const auto take_record = [&](const Record& record) -> Status {
    TRY(check_deadline(pass.deadline));
    if (text::is_history(*reader, record) || (!pass.with_erased && undone.hides(*reader, record))) return Ok{};
    const Event event = event_of(query, *reader, record);
    return times.has(event.time) ? take(event) : Ok{};
  };
  return scan.finish(take_record, stop_);
}

}  // namespace edgelog::streams
