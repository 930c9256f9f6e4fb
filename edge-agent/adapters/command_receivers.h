#pragma once
// Follows the status topics of those who take commands, on the connection that publishes the commands. Loop thread.
#include <cstdint>
#include <map>
#include <string>

#include "common/mqtt/session.h"
#include "edge-agent/commands/receiver.h"

namespace edgelog::agent {

class CommandReceivers {
 public:
  explicit CommandReceivers(mqtt::Session& session) : session_(session) {}

  void follow(const std::string& status_topic) { find(status_topic); }
  // Why a command has to wait for this receiver; empty: it need not. `needs_proof` is that of commands::Receiver.
  std::string obstacle(const std::string& status_topic, bool needs_proof);
  // Whether nothing has ever come from this receiver, although a command has waited for it for a while.
  bool is_mute(const std::string& status_topic) const;

  // What happens to the session.
  void connected();
  void disconnected();
  void message(const mqtt::Publish& packet);
  void published(std::uint64_t ticket, std::uint8_t reason);

 private:
  struct Followed {
    commands::Receiver receiver;
    Instant needed_at{}, ask_at{};
    Instant mute_at = never;
    bool has_spoken = false;  // on any connection
  };
  Followed& find(const std::string& status_topic);

  mqtt::Session& session_;
  std::map<std::string, Followed, std::less<>> followed_;  // by status topic
  std::uint64_t question_ = 0;                             // the ticket of one that the server has not answered
  int questions_refused_ = 0;                              // in a row
};

}  // namespace edgelog::agent
