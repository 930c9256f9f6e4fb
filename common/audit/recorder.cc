#include "common/audit/recorder.h"

#include <fmt/core.h>

#include <chrono>
#include <utility>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/io/process.h"

namespace edgelog::audit {
namespace {

constexpr std::size_t deferred_max = 10'000, batch_bytes_max = 256 << 10;

Error too_many_requests() {
  return {Code::full, fmt::format("This login has made more than {} different requests in a minute. Try again soon.",
                                  Repeats::new_per_minute_max)};
}

}  // namespace

Recorder::Recorder(std::string source, Send send, int waiting_max)
    : source_(std::move(source)),
      id_prefix_(fmt::format("{:016x}-", io::random_seed())),
      send_(std::move(send)),
      waiting_max_(waiting_max),
      thread_([this] { run(); }) {}

Recorder::~Recorder() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

// Returns the new key. The address stays until it too has varied too often.
std::string Recorder::reduce_to_sum(Entry& entry) {
  entry.site.clear();
  entry.fields.clear();
  entry.from_ms = entry.to_ms = -1;
  entry.detail += entry.detail.empty() ? "one of very many requests" : "; one of very many requests";
  if (!repeats_.knows(Repeats::key_of(entry, {})) && !repeats_.admit(entry.user + "\nsums", io::boottime_now()))
    entry.address.clear();
  return Repeats::key_of(entry, {});
}

Status Recorder::record(Entry entry, std::string_view variant, Excess excess) {
  entry.time_ms = io::wall_now().value();
  std::string key = Repeats::key_of(entry, variant);
  std::unique_lock lock(mutex_);
  const bool trusts_repeats = !doubted_ && problem_.empty();
  if (trusts_repeats && repeats_.count(key, entry)) return Ok{};
  if (waiting_ >= waiting_max_) return Error{Code::timeout, problem_.empty() ? "the log is slow" : problem_};
  if (!repeats_.admit(entry.user, io::boottime_now())) {
    if (excess == Excess::refused) return too_many_requests();
    key = reduce_to_sum(entry);
    if (trusts_repeats && repeats_.count(key, entry)) return Ok{};
  }
  const auto outcome = std::make_shared<std::optional<Status>>();
  enqueue(entry, outcome);
  ++waiting_;
  changed_.wait(lock, [&] { return outcome->has_value(); });
  --waiting_;
  if (!**outcome) return Error{Code::io, (*outcome)->error().what};
  repeats_.remember(key, entry, io::boottime_now());
  return Ok{};
}

Status Recorder::record_step(Entry entry, std::string_view variant, Excess excess) {
  {
    const std::lock_guard lock(mutex_);
    if (!doubted_ && problem_.empty() && repeats_.knows(Repeats::key_of(entry, variant))) return Ok{};
  }
  return record(std::move(entry), variant, excess);
}

void Recorder::record_soon(Entry entry) {
  entry.time_ms = io::wall_now().value();
  std::string key = Repeats::key_of(entry, {});
  const std::lock_guard lock(mutex_);
  if (!repeats_.knows(key) && !repeats_.admit(entry.user, io::boottime_now())) key = reduce_to_sum(entry);
  if (repeats_.count(key, entry)) return;
  repeats_.remember(key, entry, io::boottime_now());
  enqueue(std::move(entry), nullptr);
}

void Recorder::forget() {
  const std::lock_guard lock(mutex_);
  for (Entry& sum : repeats_.expire(never)) enqueue(std::move(sum), nullptr);
}

void Recorder::doubt() {
  const std::lock_guard lock(mutex_);
  doubted_ = true;
}

std::string Recorder::problem() const {
  const std::lock_guard lock(mutex_);
  return problem_;
}

void Recorder::enqueue(Entry entry, Outcome outcome) {
  if (!outcome && deferred_.size() >= deferred_max) {
    lost_ += entry.count;
    return;
  }
  entry.source = source_;
  entry.id = id_prefix_ + std::to_string(++made_);
  std::deque<Queued>& queue = outcome ? awaited_ : deferred_;
  queue.push_back({encode(entry), std::move(outcome)});
  changed_.notify_all();
}

void Recorder::run() {
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    changed_.wait_for(lock, std::chrono::seconds(5),
                      [this] { return stopping_ || !awaited_.empty() || (problem_.empty() && !deferred_.empty()); });
    for (Entry& sum : repeats_.expire(stopping_ ? never : io::boottime_now())) enqueue(std::move(sum), nullptr);
    if (lost_ > 0 && deferred_.empty())
      enqueue({.time_ms = io::wall_now().value(),
               .action = "lost",
               .detail = "entries that did not fit in memory while the trail could not be written",
               .count = std::exchange(lost_, 0)},
              nullptr);
    if (!stopping_) send_some(lock);
  }
  for (Entry& sum : repeats_.expire(never)) enqueue(std::move(sum), nullptr);
  while (problem_.empty() && !deferred_.empty()) send_some(lock);
}

void Recorder::send_some(std::unique_lock<std::mutex>& lock) {
  std::vector<std::string> records;
  for (std::size_t bytes = 0; records.size() < deferred_.size() && bytes < batch_bytes_max;)
    bytes += records.emplace_back(deferred_[records.size()].record).size();
  const std::ptrdiff_t deferred = std::ssize(records);
  const std::deque<Queued> awaited = std::exchange(awaited_, {});
  for (const Queued& each : awaited) records.push_back(each.record);
  if (records.empty()) return;

  lock.unlock();
  const Status sent = send_(records);
  lock.lock();
  if (!sent && problem_.empty()) LOG(warning, "cannot write the audit trail: {}; retrying", sent.error().what);
  if (sent && !problem_.empty()) LOG(info, "the audit trail is written again");
  problem_ = sent ? "" : sent.error().what;
  doubted_ = false;
  if (sent) deferred_.erase(deferred_.begin(), deferred_.begin() + deferred);
  for (const Queued& each : awaited) *each.outcome = sent;
  changed_.notify_all();
}

}  // namespace edgelog::audit
