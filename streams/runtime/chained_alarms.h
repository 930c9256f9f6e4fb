#pragma once
// Keeps an erasure from raising an alarm in a query that reads other queries' results. Those results lack the erased
// events, so the engine's second run cannot tell what has caused the alarm. Before an alarm of such a period is
// written, this computes the chain for that period from the log, with the erased records and without. Nothing of that
// is stored. One thread.
#include <map>
#include <set>

#include "streams/kafka/undone_list.h"

namespace edgelog::streams {

class ChainedAlarms {
 public:
  ChainedAlarms(const Assignment& task, const UndoneList& undone, const std::atomic<bool>& stop)
      : task_(task), undone_(undone), stop_(stop) {}

  // Marks the alarms that only an erasure has caused as no news. One that it cannot judge in time is raised.
  // `asker` is that of UndoneList::read_on().
  void spare(std::vector<Output>& results, rd_kafka_t* asker);

 private:
  using Alarm = std::pair<Millis, std::string>;  // the time and key of a result
  using Take = std::function<Status(const Output&)>;
  // A query before this one.
  struct Writer {
    Writer(const KafkaSettings& kafka, Query file) : query(std::move(file)), undone(kafka, query) {}

    Query query;
    UndoneList undone;
    Ranges erased = {};  // the timestamps of its erased records
  };
  struct Pass {
    bool with_erased = false;
    Instant deadline;
  };

  Status judge(const std::set<Alarm>& alarms, rd_kafka_t* asker);
  std::vector<std::string> writers_with_files(const Query& reader, const std::string& topic) const;
  Result<Writer*> follow_writer(const std::string& name, rd_kafka_t* asker);
  Result<bool> may_lack_erased(const Query& reader, Range times, rd_kafka_t* asker);
  Result<std::set<Alarm>> raised_among(const std::set<Alarm>& alarms, Pass pass);
  Status run_query(const Query& query, const UndoneList& undone, Range times, Pass pass, const Take& take);
  Status run_writer(const std::string& name, Range times, Pass pass, const Take& take);
  Status read_topic(const Query& query, const UndoneList& undone, const std::string& topic, Range times, Pass pass,
                    const std::function<Status(const Event&)>& take);

  const Assignment& task_;
  const UndoneList& undone_;
  const std::atomic<bool>& stop_;
  std::map<std::string, Writer> writers_;  // by name
  std::map<Alarm, bool> is_spared_;        // An early result brings its alarm again and again.
  Instant rested_at_{};                    // when the time that the passes have taken is made up for
};

}  // namespace edgelog::streams
