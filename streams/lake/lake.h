#pragma once
// A task's way to the lakes that keep its input topics. It connects when it is first asked. One thread.
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/rdkafka/client.h"
#include "streams/lake/lake_pass.h"

namespace edgelog::ops {
class Cluster;
}

namespace edgelog::streams {

class Lake {
 public:
  // Which side gives the records that both have.
  enum class Prefer : unsigned char { log, lake };

  Lake(const rdkafka::KafkaSettings& kafka, const Query& query);
  ~Lake();

  // Whether a lake has announced the topic, even if that lake is down. False with a login that our own client does not
  // support. The answer may be some seconds old.
  Result<bool> keeps(const std::string& topic);
  // Opens the tables of those topics that a lake keeps, for the windows from `window` on. Null if it keeps none. An
  // error means that the records exist and cannot be read now.
  Result<std::unique_ptr<LakePass>> open(const std::vector<std::string>& topics, Millis window, Prefer prefer);
  // Fails while a lake has yet to bring the topic's table along from the former cluster.
  Status check_has_followed(const std::string& topic);
  // The time of arrival from which the log has all records of the topic.
  Result<Millis> log_complete_from(const std::string& topic);

 private:
  struct Answer {
    bool is_kept = false;
    Instant until{};
  };
  Result<std::shared_ptr<const ops::History>> open_history(const std::string& topic, Millis window, Prefer prefer);

  const rdkafka::KafkaSettings& kafka_;
  const Query& query_;
  std::unique_ptr<ops::Cluster> cluster_;
  std::map<std::string, Answer> answers_;  // by topic
};

}  // namespace edgelog::streams
