#pragma once
// The text of Mosquitto's files. Pure.
#include <string>
#include <string_view>

#include "enrol/core/mosquitto_conf.h"
#include "enrol/core/register.h"

namespace edgelog::enrol {

// Closes the connections of revoked sites. No site can have this name.
inline constexpr std::string_view supervisor_user = "edgelog@supervisor";

struct Listeners {
  Listener gateways{"127.0.0.1", 9192}, sites{"", 8883};
};

std::string new_conf(const std::string& folder, const Listeners& listeners);
// A mosquitto.conf of deploy/mosquitto.py, moved to `folder`: without root, and with the sites' listener as above.
std::string imported_conf(std::string_view conf, const std::string& folder, const Listener& sites);

// The same rules for every site, so that a new site changes no file.
std::string new_rules();
// An access list of deploy/mosquitto.py, with one pattern in place of its entry for each site.
std::string imported_rules(std::string_view acl);

// `rules`, and a denial for each site that is locked out.
std::string access_list(std::string_view rules, const Register& known);
// The supervisor may write to this topic only while Mosquitto has this version of the files.
std::string version_topic(std::string_view version);
// Where a site is "online" or "offline".
std::string site_state_topic(std::string_view site);
// The supervisor's rights: the version's topic, and the states of sites.
std::string version_rule(std::string_view version);
// Without the passwords of sites that were revoked or have enrolled since.
std::string valid_passwords(std::string_view passwd, const Register& known);
// A line for each site that has lost a credential, beginning with its name. The line changes with each loss, and the
// site's connection must then be closed.
std::string losses(const Register& known);

}  // namespace edgelog::enrol
