#pragma once
// One version of the tables of a query's topics: what they lack, where the log takes over, and their rows as events.
// Other threads fetch and unpack the next rows meanwhile, so that live windows go on. One thread.
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "common/rdkafka/log.h"
#include "streams/core/ranges.h"
#include "streams/engine/event.h"

namespace edgelog::ops {
class History;
}

namespace edgelog::streams {

class LakePass {
 public:
  using Tables = std::map<std::string, std::shared_ptr<const ops::History>>;  // by topic
  using Take = std::function<Status(const Event&)>;

  LakePass(const Query& query, Tables tables);
  ~LakePass();

  bool has(const std::string& topic) const { return tables_.contains(topic); }
  // The table may lack records before this time. Those that it had lost before the query `began` have never counted.
  Millis lacks_until(const std::string& topic, Millis began) const;
  // The later windows whose records it lacks in part, and for good.
  Ranges windows_with_holes() const;
  // The least event time of a row; end_of_time if there is none.
  Millis oldest() const;
  // Where a pass that begins at `window` should end, so that it holds some months at most and reads few files twice.
  Millis end_of_pass(Millis window) const;

  // The first offset that the log has to give.
  std::int64_t cut(const rdkafka::Place& place) const;
  // Whether a site has sent this record of the log again after a restore, and the table has it already.
  bool repeats(const rdkafka::LogReader& reader, const rdkafka::Record& record) const;

  // Begins to read what the windows that start in this range need.
  void start(Range windows);
  // Passes on the next events, in no order. It waits at most a few milliseconds. False once all are taken.
  Result<bool> step(const Take& take);

 private:
  class Reading;

  const Query& query_;
  const Tables tables_;
  std::unique_ptr<Reading> reading_;
};

}  // namespace edgelog::streams
