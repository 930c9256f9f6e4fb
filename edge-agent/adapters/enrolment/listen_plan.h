#pragma once
// What `edgelog-agent listen` has to change so that devices can connect to the agent alone.
#include <cstdint>
#include <string>

#include "common/base/result.h"

namespace edgelog::agent {

struct ListenWish {
  std::string config;     // the agent's file
  std::string data = {};  // empty: the one that the file names
  std::string user = "devices";
  std::uint16_t port = 0;  // 0: that of the input which exists, or else 1883
  bool new_password = false;
};

struct ListenPlan {
  std::string config, data;
  std::string config_text = {};  // the file's new content; empty: it has the input already
  std::string input = {}, mapping = {}, users_file = {}, host = {};
  std::uint16_t port = 0;
  bool tls = false;
  bool is_open = false;       // the port, already
  bool has_identity = false;  // the agent can start
  std::string user = {};
  std::string password = {};  // empty: the user keeps the old one
};

// The agent's file without the packaged subscriber, if nobody has edited that and it has never had a server.
std::string without_unused_input(std::string content, const std::string& data);

// Reads files and tries the port, but changes nothing.
Result<ListenPlan> plan_listening(const ListenWish& wish);

}  // namespace edgelog::agent
