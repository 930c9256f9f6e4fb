#include "ops/adapters/login_delays.h"

#include <algorithm>

namespace edgelog::ops {

bool LoginDelays::refuses(const std::string& address, const std::string& name, Instant now) const {
  const auto waits = [&](const Key& key) { return counters_.contains(key) && now < counters_.at(key).refuses_until; };
  return waits({address, ""}) || waits(key_of(address, name));
}

void LoginDelays::attempt(const std::string& address, const std::string& name, Instant now) {
  if (Counter& all = count({address, ""}, now); all.failures >= address_failures_max)
    all.refuses_until = now + seconds(1);
  if (Counter& one = count(key_of(address, name), now); one.failures >= name_failures_max)
    one.refuses_until = now + seconds(std::min(60, 1 << std::min(one.failures - name_failures_max, 6)));
}

void LoginDelays::succeeded(const std::string& address, const std::string& name) {
  counters_.erase(key_of(address, name));
  if (const auto all = counters_.find({address, ""}); all != counters_.end() && --all->second.failures <= 0)
    counters_.erase(all);
}

void LoginDelays::withdraw(const std::string& address, const std::string& name) {
  for (const Key& key : {Key{address, ""}, key_of(address, name)})
    if (const auto found = counters_.find(key); found != counters_.end() && --found->second.failures <= 0)
      counters_.erase(found);
}

LoginDelays::Counter& LoginDelays::count(const Key& key, Instant now) {
  constexpr Duration memory = seconds(900);
  if (counters_.size() >= counters_max && !counters_.contains(key))
    counters_.erase(std::ranges::min_element(counters_, {}, [](const auto& each) { return each.second.last; }));
  Counter& counter = counters_[key];
  if (now >= counter.last + memory) counter = {};
  ++counter.failures;
  counter.last = now;
  return counter;
}

}  // namespace edgelog::ops
