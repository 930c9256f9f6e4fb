#pragma once
// Makes /readyz fail while the disk hangs, whether in a sync or in a call that blocks the event loop. The loop cannot
// report the latter, so a thread watches it. Created and destroyed on the loop's thread.
#include <atomic>
#include <thread>

#include "cloud-broker/cluster/disk_watch.h"
#include "common/http/admin.h"
#include "common/io/loop.h"
#include "common/net/tcp_client.h"

namespace edgelog::broker {

class StallWatch {
 public:
  StallWatch(io::Loop& loop, Store& store, http::Readiness& readiness);

 private:
  void look_at_disk();
  void watch_loop(const std::stop_token& stop);

  http::Readiness& readiness_;
  io::LoopTimer timer_;
  cluster::DiskWatch disk_;
  bool hangs_ = false;
  std::atomic<int> silent_seconds_{0};  // of the loop
  std::jthread watcher_;
};

}  // namespace edgelog::broker
