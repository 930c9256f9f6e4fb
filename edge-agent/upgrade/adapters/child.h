#pragma once
// The agent's process, as its launcher holds it. The launcher has one thread.
#include <sys/types.h>

#include <csignal>
#include <optional>

#include "common/base/result.h"
#include "common/io/descriptor.h"
#include "edge-agent/upgrade/supervisor.h"

namespace edgelog::upgrade {

// Turns the signals that concern the launcher into a descriptor, for as long as it exists.
class LauncherSignals {
 public:
  LauncherSignals();
  ~LauncherSignals();
  LauncherSignals(const LauncherSignals&) = delete;
  LauncherSignals& operator=(const LauncherSignals&) = delete;

  int descriptor() const { return descriptor_.get(); }
  // Whether the launcher has been asked to end, now or earlier.
  bool asked_to_stop();
  void unblock() const;

 private:
  sigset_t former_{};
  io::OwnedDescriptor descriptor_;
  bool asked_ = false;
};

struct Exit {
  int code = 0;  // as a shell gives it
  Ending ending;
};

class Child {
 public:
  // Returns in both processes. The new one has no terminal that it could type into, and dies with the launcher.
  static Result<Child> fork();
  bool is_this_process() const { return id_ == 0; }
  // In the new process: its end of the socket, which stays open across exec.
  int release_socket();

  // Waits a quarter of a second at most for a message or a signal.
  std::optional<Vitals> listen(const LauncherSignals& signals);
  void ask_to_stop() const;
  void kill() const;
  // Nothing while it runs.
  std::optional<Exit> exit() const;

 private:
  Child(pid_t id, io::OwnedDescriptor socket) : id_(id), socket_(std::move(socket)) {}

  pid_t id_;
  io::OwnedDescriptor socket_;
};

}  // namespace edgelog::upgrade
