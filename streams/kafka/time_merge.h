#pragma once
// Passes on the records of several partitions in the order of their times, for a query whose results depend on that
// order. Each partition keeps its own order. One thread.
#include <deque>
#include <functional>
#include <string>

#include "streams/engine/event.h"

namespace edgelog::streams {

class TimeMerge {
 public:
  using Take = std::function<Status(std::size_t input, const Event& event)>;

  TimeMerge(std::size_t inputs, std::size_t bytes_max) : queues_(inputs), bytes_max_(bytes_max) {}

  // Copies the event, which takes a fraction of the memory that librdkafka needs for it.
  void add(std::size_t input, const Event& event, Millis now);
  // Everything is added that the partition had at `time`.
  void complete(std::size_t input, Millis time) { queues_[input].complete = time; }
  // Passes on each record of which it is known that no other partition has an earlier one.
  Status drain(const Take& take);

  bool empty() const { return bytes_ == 0; }
  bool empty(std::size_t input) const { return queues_[input].records.empty(); }
  // The offset after the partition's last waiting record; 0 if none waits.
  std::int64_t end(std::size_t input) const;
  // Whether the partition is to be read, given whether it is read now. Those that are far ahead pause.
  bool wants(std::size_t input, bool reading) const;

 private:
  struct Waiting {
    Event event;        // its views are set when it is passed on
    std::string bytes;  // its key and its value
    Millis time = 0;    // a clock that is ahead must not hold back its partition, so this is never in the future
  };
  struct Queue {
    std::deque<Waiting> records;
    std::size_t bytes = 0;
    Millis complete = no_time;
  };

  std::deque<Queue> queues_;
  std::size_t bytes_ = 0;
  const std::size_t bytes_max_;
};

}  // namespace edgelog::streams
