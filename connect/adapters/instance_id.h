#pragma once
// A group.instance.id that a restarted worker gets again, so that it need not wait for its killed predecessor's session
// to expire (KIP-345). It consists of the machine and the lowest number that no living worker on it holds.
#include <string>
#include <string_view>

namespace edgelog::connect {

class InstanceId {
 public:
  // `role` tells the groups and logs apart.
  explicit InstanceId(std::string_view role);
  ~InstanceId();
  InstanceId(const InstanceId&) = delete;
  InstanceId& operator=(const InstanceId&) = delete;

  // Empty if no number could be taken.
  const std::string& text() const { return text_; }

 private:
  int socket_;  // holds the number as an abstract address, which the kernel frees when the process dies
  std::string text_;
};

}  // namespace edgelog::connect
