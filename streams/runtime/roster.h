#pragma once
// Finds the queries of other instances in the log: their committed offsets name the topics that they read and write. It
// has a thread of its own, so that a broker which does not answer holds up no task.

#include "common/http/admin.h"
#include "common/worker/job.h"
#include "streams/kafka/assignment.h"
#include "streams/kafka/group_checkpoints.h"

namespace edgelog::streams {

// See Environment::home.
std::int64_t home_of(const std::string& directory);

class Roster {
 public:
  Roster(const Environment& environment, std::string directory, http::Readiness& readiness);

  // For the main thread. The first call starts the thread.
  void set_files(Links files);
  worker::Job& job() { return job_; }

  // Any thread.
  std::shared_ptr<const Links> links() const;
  bool is_current() const { return surveyed_.load().files == files_.load(); }

 private:
  struct Surveyed {
    std::shared_ptr<const Links> files, all;
  };
  Status run(const std::atomic<bool>& stop);
  Status survey(const Links& files, const std::atomic<bool>& stop);
  void withdraw_removed(const std::atomic<bool>& stop);

  const Environment& environment_;
  const std::string directory_;
  GroupReader groups_;
  std::map<std::string, LoggedQuery> logged_;  // of the roster's thread
  std::vector<std::string> left_here_;         // those that last ran here, and that no instance has now
  http::Shared<std::shared_ptr<const Links>> files_;
  http::Shared<Surveyed> surveyed_;
  worker::Job job_;
};

}  // namespace edgelog::streams
