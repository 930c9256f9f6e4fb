#pragma once
// The agent's settings: one table for file, flags and docs, and the parts of the file that are lists.
#include <string>
#include <vector>

#include "common/config/quantity.h"
#include "common/config/settings.h"
#include "common/mqtt/io/mqtt_options.h"
#include "common/net/proxy.h"
#include "edge-agent/adapters/input_kind.h"
#include "edge-agent/adapters/inputs/http_input_options.h"
#include "edge-agent/agent/server_ring.h"
#include "edge-agent/commands/rule.h"
#include "edge-agent/core/config.h"
#include "edge-agent/mapping/mapping_options.h"

namespace edgelog::agent {

// A gateway takes MQTT packets of up to 16 MiB.
inline constexpr config::Range message_bytes_range{64, 15 << 20};

struct InputConfig {
  std::string name;
  const InputKind* kind = &subscriber_kind;
  Mapping mapping;
  std::string mapping_source;  // the name of one that ships, or what tells its file from others
  bool mapping_is_file = false;
  std::string time_zone;           // empty: the mapping's
  MappingOptions mapping_options;  // already applied to `mapping`
  HttpInputOptions http;
  std::string host, user, password;  // of the site's MQTT server
  std::uint16_t port = 0;
  io::TlsOptions server_tls = {}, listen_tls = {};
  bool check_access = true;      // of a proxy
  bool anonymous = false;        // of a proxy: its owner wants it open although its server asks for no login
  config::Endpoint listen = {};  // of a kind that listens
  bool answers_itself = false;   // a proxy with server = "none"; `host` is then "none", and `port` 0
  std::string users_file = {};   // of that one
  std::vector<std::string> filters;
  std::string path;                                // of a socket
  Duration session_expiry = seconds(0xffff'ffff);  // of a subscription; this is MQTT's value for unlimited
};

struct ManageConfig {
  bool enabled = false, payloads = true;
  std::string ca_file;
  std::vector<std::string> servers;
};

// Inputs stop an eighth below the log's bound, and what is under way then must still fit.
inline constexpr std::int64_t messages_per_log_min = 32;

struct AgentConfig {
  std::string id, site, data = "edgelog-agent-data", admin = "127.0.0.1:0";
  std::string uplink_host = "127.0.0.1", uplink_user, uplink_password, uplink_password_file;
  std::int64_t uplink_port = 1883;
  Duration uplink_keep_alive{0};
  io::TlsOptions uplink_tls;
  std::string uplink_proxy;
  io::Proxy proxy;  // of uplink_proxy, or of what stands in for it
  std::vector<std::string> uplink_servers, uplink_enrol;
  std::vector<ServerName> servers;                                  // of uplink_servers or uplink_host
  config::ByteSize message_bytes_max{512 << 10}, log_bytes_max{0};  // 0: see buffer_size.h
  bool dead_letters = true;
  Duration linger{0};
  std::string compression = "gzip", link = "normal", flash = "auto";
  std::vector<std::string> streams_without_linger;
  std::string stdin_mapping;
  std::vector<std::string> streams_without_when_full;  // their default depends on the inputs, also on --stdin
  Duration drain = seconds(0);
  std::vector<InputConfig> inputs;
  std::vector<commands::Rule> command_rules;
  std::int64_t command_rate = 5;
  ManageConfig manage;
  std::string printed;  // at a managed site: the plain settings, as --print-config shows them
  Config core;
  config::Endpoint admin_endpoint;  // `admin`, read
};

// Adds all rows to `settings`; `config` and what it holds outlive it.
void describe_settings(config::Settings& settings, AgentConfig& config);
// A mapping by the name of one that ships, or by the path of a file.
Result<Mapping> find_mapping(const std::string& name_or_path);

}  // namespace edgelog::agent
