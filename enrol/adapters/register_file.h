#pragma once
// The register on disk: an append-only file that the service and the commands share. Any thread.
#include <sys/types.h>

#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "common/io/descriptor.h"
#include "enrol/core/register.h"

namespace edgelog::enrol {

class RegisterFile {
 public:
  explicit RegisterFile(std::string path) : path_(std::move(path)) {}
  // An empty register, unless there is one.
  static Status create(const std::string& path);

  // Calls `work` with all that any process has added, while no other thread or process has the register.
  Status locked(const std::function<Status(const Register&)>& work);
  // Within locked(). Skips the facts that are known; the others are durable when it returns (R5).
  Status append(const std::vector<Fact>& facts);

 private:
  Status catch_up();

  const std::string path_;
  std::mutex mutex_;
  io::OwnedDescriptor file_;
  off_t read_bytes_ = 0;
  std::size_t read_lines_ = 0;
  Register register_;
};

}  // namespace edgelog::enrol
