#pragma once
// The keys that hide offsets in viewers' cursors and ids. They are records of edgelog.alerts, so all consoles share
// them, and backups have them. A console that finds none there adds its own, and the first in the log counts. A key
// grants no sight: it only reveals offsets. Any thread.
#include <condition_variable>
#include <mutex>
#include <thread>

#include "ops/kafka/cluster.h"

namespace edgelog::ops {

class CursorKeys {
 public:
  CursorKeys();
  ~CursorKeys();

  // Starts the thread that reads and stores the keys. A console without viewers needs none.
  void share_through(ClusterOptions options);
  // Waits briefly for the first reading of the log. Code::timeout: all() may still lack the shared key.
  Status await_read() const;
  // Never empty. The first makes cursors and ids, and any of them may have made a cursor.
  std::vector<std::string> all() const;

 private:
  class Stored;
  void run(const ClusterOptions& options);
  void adopt(const std::vector<std::string>& stored);

  mutable std::mutex mutex_;
  mutable std::condition_variable changed_;
  std::vector<std::string> keys_;
  bool has_read_ = false, stopping_ = false;
  std::thread thread_;
};

}  // namespace edgelog::ops
