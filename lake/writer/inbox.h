#pragma once
// The requests to erase, as one lake sees them, and its replies. It keeps each request in the log and in the lake, and
// puts it back where a restore has lost it. One thread.
#include <map>
#include <memory>
#include <set>
#include <string>

#include "common/bucket/bucket.h"
#include "common/rdkafka/follower.h"
#include "common/rdkafka/writer.h"
#include "erase/request/request.h"
#include "lake/writer/side_reader.h"

namespace edgelog::lake {

class Inbox {
 public:
  Inbox(std::string lake, rdkafka::KafkaSettings kafka, SideReader& log, bucket::Bucket& store, bucket::Limits limits)
      : lake_(std::move(lake)), kafka_(std::move(kafka)), log_(log), store_(store), limits_(limits) {}

  // Reads the requests that the lake has stored. Call it when this worker begins to write.
  Status load_stored();
  // Reads every request that has been made by now, and stores it in the lake. True if one was new or withdrawn.
  Result<bool> catch_up();
  // The next catch_up() reads from the start, because the log may be another one.
  void forget();
  const std::map<std::string, Request>& requests() const { return requests_; }

  // The ids of those in the log that this lake has not answered.
  const std::set<std::string>& unanswered() const { return unanswered_; }
  Status reply(const std::string& id, Reply reply);
  // Writes the description and the requests that the log lacks, if their topic exists.
  Status fill_log(const Description& description);
  // Why this login cannot reply, with the remedy. It is empty unless the log has denied a write.
  const std::string& denial() const { return denial_; }

 private:
  void take(const rdkafka::Record& record);
  void note_in_log(const std::string& id);
  void note_reply(const std::string& id);
  Status update_store();
  Status send(const std::string& key, const std::string& value);

  std::string lake_;
  rdkafka::KafkaSettings kafka_;
  SideReader& log_;
  bucket::Bucket& store_;
  bucket::Limits limits_;
  rdkafka::Follower topic_{erasures_topic, seconds(30), [this] { forget(); }};
  std::map<std::string, Request> requests_;
  std::set<std::string> in_log_, in_store_;       // Their ids.
  std::set<std::string> answered_, unanswered_;   // Likewise.
  std::set<std::string> changed_;                 // Likewise, of those that the store has yet to get or to lose.
  std::string description_;                       // As the log has it.
  std::unique_ptr<rdkafka::KafkaWriter> writer_;  // It is open while its writes succeed.
  std::string denial_;
  bool has_news_ = false;  // since the last catch_up() that succeeded
};

}  // namespace edgelog::lake
