#include "cloud-broker/server/throttles.h"

#include <algorithm>

namespace edgelog::broker {

namespace {
constexpr std::size_t buckets_max = 20'000;  // a client may make up ids; all beyond this number share one bucket
constexpr Duration bucket_sweep_period = seconds(10);
constexpr std::int64_t turns_a_second = 10;  // of readers that share an account in debt
}  // namespace

TokenBucket& Throttles::bucket_of(const Account& account) {
  if (at_.now >= sweep_at_) {
    std::erase_if(buckets_, [this](const auto& each) { return each.second.full(at_.now); });
    sweep_at_ = at_.now + bucket_sweep_period;
  }
  std::pair key{account.traffic, account.quota.account};
  if (buckets_.size() >= buckets_max && !buckets_.contains(key)) key.second = {};
  const std::int64_t rate = account.quota.bytes_per_second;
  return buckets_.try_emplace(std::move(key), ByteRate{.per_second = rate, .burst = rate}).first->second;
}

bool Throttles::turns_away(const Account& account, ConnectionId connection) {
  return debt(account) > (paused_.contains(connection) ? Duration{0} : pause_max);
}

std::size_t Throttles::fetch_bytes_max(const Account& account) {
  const std::int64_t parts = debt(account) > Duration{0} ? turns_a_second : 1;
  return static_cast<std::size_t>(std::max<std::int64_t>(1, account.quota.bytes_per_second / parts));
}

wire::Millis Throttles::charge(const Account& account, ConnectionId connection, std::size_t bytes) {
  TokenBucket& bucket = bucket_of(account);
  bucket.spend(at_.now, static_cast<std::int64_t>(bytes));
  const Duration debt = std::min(bucket.debt(at_.now), pause_max);
  if (debt == Duration{0}) return wire::Millis{0};
  const std::int64_t ms = (debt.value() - 1) / milliseconds(1).value() + 1;
  pause(connection, milliseconds(ms));
  (account.traffic == access::Traffic::produce ? metrics_.throttled_produces : metrics_.throttled_fetches).add();
  if (std::uint64_t omitted = 0; lines_.pass(at_.now, omitted))
    LOG(info, "throttling {} to its {} of {}; `edgelog quota` changes it", access::to_text(account.quota.account),
        access::key_of(account.traffic), account.quota.bytes_per_second);
  return wire::Millis{static_cast<std::int32_t>(ms)};
}

void Throttles::pause(ConnectionId connection, Duration time) {
  Instant& until = paused_[connection];
  resumptions_.erase({until, connection});
  until = std::max(until, at_.now + time);
  resumptions_.emplace(until, connection);
  if (pause_) pause_(connection, true);
}

void Throttles::quotas_changed() {
  buckets_.clear();
  resumptions_.clear();
  for (auto& [connection, until] : paused_) resumptions_.emplace(until = at_.now, connection);
}

void Throttles::tick() {
  while (deadline() <= at_.now) {
    const ConnectionId connection = resumptions_.extract(resumptions_.begin()).value().second;
    paused_.erase(connection);
    if (pause_) pause_(connection, false);
  }
}

}  // namespace edgelog::broker
