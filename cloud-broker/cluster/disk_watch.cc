#include "cloud-broker/cluster/disk_watch.h"

#include <fmt/format.h>

#include <utility>

#include "cloud-broker/cluster/timeouts.h"

namespace edgelog::broker::cluster {

void DiskWatch::check() {
  const std::uint64_t rounds = store_.metrics().rounds.value();
  // One round ahead is the one that it waits for. A full disk begins none, and is reported as full.
  if (waits_since_ != never && rounds <= rounds_ + 1 && !store_.full()) return;
  rounds_ = rounds;
  if (std::exchange(waits_since_, timer_.now()) != never) return;
  const auto waited = std::make_shared<bool>(false);  // an idle store answers at once
  store_.when_durable([this, alive = std::weak_ptr<bool>(alive_), waited] {
    if (alive.expired()) return;
    if (*waited) waits_ = {std::min(timer_.now() - waits_since_, sync_timeout), waits_[0]};
    waits_since_ = never;
  });
  *waited = true;
}

bool DiskWatch::hangs() const {
  return waits_since_ != never && timer_.now() >= waits_since_ + sync_timeout + sync_time() + sync_time();
}

std::string DiskWatch::problem() const {
  if (!hangs()) return {};
  return fmt::format(
      "The disk hangs: a sync has been waiting for {} seconds, so this broker stores nothing. Check the device and the "
      "kernel log.",
      to_millis(timer_.now() - waits_since_) / 1000);
}

}  // namespace edgelog::broker::cluster
