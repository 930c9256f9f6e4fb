#include "enrol/core/mosquitto_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/enrol/form.h"
#include "common/text/strings.h"
#include "common/uplink/names.h"

namespace edgelog::enrol {
namespace {

constexpr std::string_view conf_head =
    R"(# Written once by edgelog-enrol; you may edit it. The files that it names are rewritten.
per_listener_settings false
allow_anonymous false
password_file {0}/passwd
acl_file {0}/acl
# The agents' logs are the only queues: what is not answered is sent again.
persistence false
# For each gateway, as much as ten thousand agents send at once. A full queue drops the newest message.
max_queued_messages 50000
max_queued_bytes 67108864
max_inflight_messages 1000
# Above the agent's largest batch.
max_packet_size 1048576
set_tcp_nodelay true
log_dest stderr
log_type error
log_type warning
connection_messages false

# Gateways, with a password.
listener {1} {2}
)";

constexpr std::string_view own_id_only = "use_username_as_clientid true\n";
constexpr std::string_view sites_listener = R"(
# Sites. The certificate's name is also the client id, so that no site can disconnect another.
listener {1} {2}
cafile {0}/ca.pem
certfile {0}/server.pem
keyfile {0}/server.key
crlfile {0}/crl.pem
require_certificate true
use_identity_as_username true
{3})";

constexpr std::string_view topics_rule =
    R"(# Mosquitto warns that this pattern has no %u. That is intended: it is for everybody.
pattern read edgelog/1/topics
)";

// Sites may write to the topic of their answers: a message to oneself shows that reading works.
constexpr std::string_view site_rules = R"(pattern readwrite edgelog/1/ack/%u
pattern write edgelog/1/up/+/%u/#
pattern write edgelog/1/look/+/%u/#
pattern write edgelog/1/hb/%u
pattern write edgelog/1/state/%u
pattern read edgelog/1/cmd/%u
)";

constexpr std::string_view own_rules = R"(
user gateway
topic readwrite edgelog/1/#

user monitor
topic read $SYS/#
)";

std::string listener_for_sites(const std::string& folder, const Listener& sites) {
  return fmt::format(sites_listener, folder, sites.port, sites.host, own_id_only);
}

std::size_t count_ended(const Site& site) {
  return static_cast<std::size_t>(std::ranges::count_if(
      site.credentials, [&](const auto& each) { return each.second.in_use() && site.has_ended(each.first); }));
}

}  // namespace

std::string new_conf(const std::string& folder, const Listeners& listeners) {
  return fmt::format(conf_head, folder, listeners.gateways.port, listeners.gateways.host) +
         listener_for_sites(folder, listeners.sites);
}

std::string imported_conf(std::string_view conf, const std::string& folder, const Listener& sites) {
  static const std::map<std::string, std::string> moved{{"password_file", "passwd"}, {"acl_file", "acl"},
                                                        {"cafile", "ca.pem"},        {"certfile", "server.pem"},
                                                        {"keyfile", "server.key"},   {"crlfile", "crl.pem"}};
  std::string out;
  std::size_t listeners = 0;
  bool has_own_ids = false;
  for (const std::string& line : text::split(conf, '\n')) {
    const std::string option = line.substr(0, line.find(' '));
    if (option == "listener") {
      ++listeners;
      has_own_ids = false;
    }
    // The first listener is that of the gateways and the supervisor, who choose their client ids.
    if (option == "user" || (option == "use_username_as_clientid" && (listeners <= 1 || has_own_ids))) continue;
    const auto file = moved.find(option);
    out += file == moved.end() ? line + "\n" : fmt::format("{} {}/{}\n", option, folder, file->second);
    if (option != "use_identity_as_username") continue;
    out += own_id_only;
    has_own_ids = true;
  }
  return find_listener(conf, true) ? out : out + listener_for_sites(folder, sites);
}

std::string new_rules() { return fmt::format("{}{}{}", site_rules, topics_rule, own_rules); }

std::string imported_rules(std::string_view acl) {
  std::string out, user;
  for (const std::string& line : text::split(acl, '\n')) {
    if (line.starts_with("user "))
      user = "\n" + line + "\n";
    else if (!line.ends_with(" read edgelog/1/topics"))
      out += std::exchange(user, {}) + line + "\n";
  }
  return fmt::format("{}\n{}", out, topics_rule);
}

std::string access_list(std::string_view rules, const Register& known) {
  std::string out(rules);
  for (const auto& [name, site] : known.sites())
    if (site.is_locked_out()) out += fmt::format("\nuser {}\ntopic deny #\n", name);
  return out;
}

// No wildcard of the operator's rules matches a topic that begins with $.
std::string version_topic(std::string_view version) { return fmt::format("$edgelog/version/{}", version); }

std::string site_state_topic(std::string_view site) { return uplink::state_topic(site); }

std::string version_rule(std::string_view version) {
  return fmt::format("\nuser {}\ntopic write {}\ntopic readwrite {}\n", supervisor_user, version_topic(version),
                     site_state_topic("+"));
}

std::string valid_passwords(std::string_view passwd, const Register& known) {
  std::string out;
  for (const std::string& line : text::split(passwd, '\n')) {
    const std::string user = line.substr(0, line.find(':'));
    if (user == supervisor_user) continue;
    const auto site = known.sites().find(user);
    if (site == known.sites().end() || (!site->second.revoked && count_ended(site->second) == 0)) out += line + "\n";
  }
  return out;
}

std::string losses(const Register& known) {
  std::string out;
  for (const auto& [name, site] : known.sites())
    if (const std::size_t ended = count_ended(site); ended > 0 || site.revoked)
      out += fmt::format("{} {} {}\n", name, ended, site.revoked.value_or(WallMillis{0}).value());
  return out;
}

}  // namespace edgelog::enrol
