#include "common/bucket/key_source.h"

#include <algorithm>

#include "common/io/command.h"
#include "common/io/loop.h"

namespace edgelog::bucket {
namespace {

constexpr Duration command_pause = seconds(2);
constexpr std::int64_t renewal_lead_ms = 300'000;

}  // namespace

// The file is small, and reading it costs far less than a request.
Answer<Credentials> KeySource::from_file() {
  auto read = read_credentials(file_);
  const std::lock_guard lock(mutex_);
  if (read) last_ = ExpiringCredentials{std::move(*read)};
  if (last_) return last_->keys;
  return Failure{Kind::wrong_keys, "credentials_file: " + read.error().what};
}

bool KeySource::has_valid_keys() const { return last_ && (!last_->expires || io::wall_now() < *last_->expires); }

bool KeySource::renewal_is_due() const {
  return renew_at_ && io::wall_now() >= *renew_at_ && io::boottime_now() >= next_run_;
}

void KeySource::renew(const Limits& limits) {
  const auto output = io::output_of_command(command_, limits.stop);
  const auto printed = output ? parse_process_output(*output) : Result<ExpiringCredentials>(output.error());
  const std::lock_guard lock(mutex_);
  next_run_ = io::boottime_now() + command_pause;
  failure_ = printed ? "its keys have expired" : printed.error().what;
  if (!printed) return;
  last_ = *printed;
  renew_at_ = printed->expires;
  if (renew_at_)
    renew_at_ =
        *renew_at_ + milliseconds(-std::min(renewal_lead_ms, (renew_at_->value() - io::wall_now().value()) / 2));
}

Answer<Credentials> KeySource::keys(const Limits& limits) {
  if (command_.empty()) return from_file();
  std::unique_lock renewing(renewing_, std::try_to_lock);
  std::unique_lock lock(mutex_);
  if (!renewing && !has_valid_keys()) {  // Only a request without keys waits for another thread's renewal.
    lock.unlock();
    renewing.lock();
    lock.lock();
  }
  if (renewing && renewal_is_due()) {
    lock.unlock();
    renew(limits);
    lock.lock();
  }
  if (last_ && has_valid_keys()) return last_->keys;
  return Failure{Kind::wrong_keys, "credentials_command: " + failure_, "run it as this program's user to see why"};
}

void KeySource::refused() {
  const std::lock_guard lock(mutex_);
  renew_at_ = WallMillis{0};
}

}  // namespace edgelog::bucket
