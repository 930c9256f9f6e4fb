#pragma once
// Writes a server's entries to the audit trail on a thread of its own, and sums up repeats. Any thread.
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>

#include "common/audit/repeats.h"
#include "common/base/result.h"

namespace edgelog::audit {

class Recorder {
 public:
  // Returns once the records are committed, or within some seconds. Only the recorder's thread calls it.
  using Send = std::function<Status(const std::vector<std::string>& records)>;

  // `source` names the program in each entry. Up to `waiting_max` calls of record() wait at once, each with a thread of
  // its server.
  Recorder(std::string source, Send send, int waiting_max = 8);
  // Tries once to write what is left.
  ~Recorder();

  // What happens to a user who makes too many different requests in a minute. A sum leaves out site, period and fields.
  enum class Excess : std::uint8_t { refused, summed };

  // Returns once the request is on record. Code::full: it is refused. After any error, it must not be served.
  Status record(Entry entry, std::string_view variant = {}, Excess excess = Excess::refused);
  // As record(), for a later step of one request. It is not counted as a repeat.
  Status record_step(Entry entry, std::string_view variant, Excess excess);
  // Keeps the entry in memory until it can be written. An excess is summed.
  void record_soon(Entry entry);
  // Forgets which requests are on record, because the trail has begun again.
  void forget();
  // Makes record() write again, even for a repeat. Call it when the trail may have become unwritable.
  void doubt();
  // Returns why the last write failed, or nothing if it succeeded.
  std::string problem() const;

 private:
  using Outcome = std::shared_ptr<std::optional<Status>>;
  struct Queued {
    std::string record;
    Outcome outcome;  // Null if nobody waits. Such an entry is tried again after a failure.
  };

  std::string reduce_to_sum(Entry& entry);
  void enqueue(Entry entry, Outcome outcome);
  void run();
  void send_some(std::unique_lock<std::mutex>& lock);

  const std::string source_, id_prefix_;
  const Send send_;
  const int waiting_max_;
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  Repeats repeats_;
  std::deque<Queued> awaited_, deferred_;
  std::int64_t made_ = 0, lost_ = 0;
  int waiting_ = 0;  // calls of record()
  std::string problem_;
  bool doubted_ = false, stopping_ = false;
  std::thread thread_;
};

}  // namespace edgelog::audit
