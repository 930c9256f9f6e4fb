#pragma once
// The requests to erase, as one lake sees them, and its replies. One thread.
#include <map>
#include <memory>
#include <set>
#include <string>

#include "common/rdkafka/writer.h"
#include "connect/lake/requests/request.h"
#include "connect/lake/writer/side_reader.h"

namespace edgelog::lake {

class Inbox {
 public:
  Inbox(std::string lake, rdkafka::KafkaSettings kafka, SideReader& log)
      : lake_(std::move(lake)), kafka_(std::move(kafka)), log_(log) {}

  // Reads every request that has been made by now. True if there was news.
  Result<bool> catch_up();
  // The next catch_up() reads from the start, because the log may be another one.
  void forget();
  const std::map<std::string, Request>& requests() const { return requests_; }

  bool awaits_reply(const std::string& id) const {
    return requests_.contains(id) && !replies_.contains(reply_key(id, lake_));
  }
  Status reply(const std::string& id, const Reply& reply);

 private:
  void take(const rdkafka::Record& record);

  std::string lake_;
  rdkafka::KafkaSettings kafka_;
  SideReader& log_;
  std::map<std::int32_t, std::int64_t> next_;
  std::map<std::string, Request> requests_;
  std::set<std::string> replies_;                 // Their keys.
  std::unique_ptr<rdkafka::KafkaWriter> writer_;  // It is opened for the first reply.
};

}  // namespace edgelog::lake
