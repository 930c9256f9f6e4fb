#include "enrol/core/register.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/enrol/form.h"
#include "common/text/iso8601.h"
#include "common/uplink/names.h"

namespace edgelog::enrol {
namespace {

Fact make_fact(std::string_view kind, const Form& fields) { return fmt::format("{} {}", kind, fields.encode()); }
std::string millis_text(WallMillis at) { return std::to_string(at.value()); }

Fact enrolment_fact(const std::string& name, const Claim& claim, const Credential& credential, WallMillis at) {
  return make_fact("enrol", {{"name", name},
                             {"serial", claim.serial},
                             {"at", millis_text(at)},
                             {"invited", millis_text(credential.since)},
                             {"key", claim.key}});
}

template <class... T>
Error refusal(fmt::format_string<T...> format, T&&... arguments) {
  return {Code::invalid, fmt::format(format, std::forward<T>(arguments)...)};
}

// A gateway's client id is "gateway-" and 16 hexadecimal digits. A site of that name could disconnect it.
bool is_gateway_id(const std::string& name) {
  constexpr std::string_view prefix = "gateway-";
  return name.starts_with(prefix) && name.size() == prefix.size() + 16 &&
         name.find_first_not_of("0123456789abcdef", prefix.size()) == std::string::npos;
}

// A name that is invited again keeps the keys of its events.
std::string latest_site_setting(const Site& site) {
  const auto latest =
      std::ranges::max_element(site.credentials, {}, [](const auto& each) { return each.second.since; });
  return latest == site.credentials.end() ? "" : latest->second.site;
}

}  // namespace

std::string minute_text(WallMillis at) { return text::format_iso8601(at).substr(0, 16).replace(10, 1, " ") + " UTC"; }

Status check_site_name(const std::string& name) {
  if (!uplink::valid_agent_id(name)) return refusal("name: expected 1 to 64 of a-z 0-9 . _ -, got \"{}\"", name);
  if (name == "gateway" || name == "monitor" || is_gateway_id(name))
    return refusal("name: \"{}\" is reserved for the server's own programs; choose another", name);
  return Ok{};
}

bool Site::has_ended(const std::string& serial) const {
  const WallMillis since = credentials.at(serial).since;
  if (revoked && since <= *revoked) return true;
  return std::ranges::any_of(credentials, [&](const auto& other) {
    return !other.second.key.empty() && std::tie(other.second.since, other.first) > std::tie(since, serial);
  });
}

const Credential* Site::current() const {
  for (const auto& [serial, credential] : credentials)
    if (credential.in_use() && !has_ended(serial)) return &credential;
  return nullptr;
}

const Credential* Site::pending() const {
  const auto latest = std::ranges::max_element(credentials, {}, [](const auto& each) { return each.second.since; });
  return latest == credentials.end() || latest->second.in_use() || has_ended(latest->first) ? nullptr : &latest->second;
}

bool Register::add(const Fact& fact) {
  const auto [stored, is_new] = facts_.insert(fact);
  if (!is_new) return false;
  order_.emplace_back(*stored);
  const std::string kind = fact.substr(0, fact.find(' '));
  const Form fields = Form::parse(std::string_view(fact).substr(std::min(kind.size() + 1, fact.size())));
  const std::string name = fields.text("name"), serial = fields.text("serial");
  const WallMillis at{fields.number("at")};
  const auto credential = [&]() -> Credential& {
    names_[serial] = name;
    return sites_[name].credentials[serial];
  };
  if (kind == "invite") {
    Credential& invited = credential();
    invited.since = std::max(invited.since, at);
    invited.expires = WallMillis{fields.number("expires")};
    invited.issuer = fields.text("issuer");
    invited.site = fields.text("site");
  } else if (kind == "enrol") {
    Credential& used = credential();
    used.since = std::max(used.since, WallMillis{fields.number("invited")});
    used.used = std::max(used.used, at);
    used.key = std::max(used.key, fields.text("key"));
    used.claimed = used.claimed || fields.number("shown") == 0;
  } else if (kind == "trust") {
    Credential& told = credential();
    std::tie(told.trusts_since, told.trusts) =
        std::max(std::pair(told.trusts_since, told.trusts), std::pair(at, fields.text("ca")));
  } else if (kind == "import") {
    credential().imported = true;
  } else if (kind == "revoke") {
    sites_[name].revoked = std::max(sites_[name].revoked, std::optional(at));
  } else if (kind == "block") {
    blocked_.insert(serial);
  } else if (kind == "server") {
    for (const std::string& host : fields.texts("host")) hosts_.insert(host);
    add_server(fact, name, at, Server{name, fields.text("mqtt"), fields.texts("host")});
  } else if (kind == "forget") {
    add_server(fact, name, at, std::nullopt);
  }
  return true;
}

void Register::add_server(const Fact& fact, std::string address, WallMillis at, std::optional<Server> server) {
  ServerEntry& entry = servers_[std::move(address)];
  if (std::tie(at, fact) > std::tie(entry.at, entry.fact)) entry = {at, fact, std::move(server)};
}

// Later than all that is known of the site, also if another server's clock is ahead (R4).
WallMillis Register::next_time_of_site(const std::string& name, WallMillis now) const {
  const auto site = sites_.find(name);
  if (site == sites_.end()) return now;
  WallMillis latest = site->second.revoked.value_or(WallMillis{0});
  for (const auto& [serial, credential] : site->second.credentials) latest = std::max(latest, credential.since);
  return std::max(now, latest + milliseconds(1));
}

WallMillis Register::next_time_of_server(const std::string& address, WallMillis now) const {
  const auto entry = servers_.find(address);
  return entry == servers_.end() ? now : std::max(now, entry->second.at + milliseconds(1));
}

Result<Fact> Register::invite(const Invite& invite, WallMillis now) const {
  TRY(check_site_name(invite.name));
  const auto site = sites_.find(invite.name);
  if (site != sites_.end() && site->second.current() != nullptr && !invite.replace)
    return Error{Code::exists, fmt::format("{} is already enrolled; to give it a new machine or key, add --replace: "
                                           "the old one works until the new code is used",
                                           invite.name)};
  const bool inherits = invite.site.empty() && site != sites_.end();
  return make_fact("invite", {{"name", invite.name},
                              {"serial", invite.serial},
                              {"at", millis_text(next_time_of_site(invite.name, now))},
                              {"expires", millis_text(now + invite.valid)},
                              {"issuer", invite.issuer},
                              {"site", inherits ? latest_site_setting(site->second) : invite.site}});
}

Result<Fact> Register::enrol(const Claim& claim, WallMillis now) const {
  const auto found = names_.find(claim.serial);
  if (found == names_.end())
    return Error{Code::not_found, "unknown code: this server has no such invitation; invite the site again"};
  const std::string& name = found->second;
  const Site& site = sites_.at(name);
  const Credential& credential = site.credentials.at(claim.serial);
  constexpr std::string_view remedy = "get a new one with `edgelog agent invite`";
  if (credential.in_use() && credential.key != claim.key)
    return refusal("used code: another machine enrolled as {} with it on {}; {} --replace", name,
                   minute_text(credential.used), remedy);
  if (site.revoked && credential.since <= *site.revoked)
    return refusal("revoked code: {} was revoked on {}; {}", name, minute_text(*site.revoked), remedy);
  if (site.has_ended(claim.serial) || (!credential.in_use() && site.pending() != &credential))
    return refusal("replaced code: {} was invited again; use the newer code", name);
  if (!credential.in_use()) {
    if (credential.issuer != claim.server)
      return Error{Code::not_found, fmt::format("only {} accepts this code for {}", credential.issuer, name)};
    if (now >= credential.expires)
      return refusal("expired code: the invitation of {} ended on {}; {}", name, minute_text(credential.expires),
                     remedy);
  }
  if (!claim.expected.empty() && claim.expected != name)
    return refusal(
        "wrong code: it is for {}, but this machine has the log of {}; invite that name, or empty the "
        "agent's data folder",
        name, claim.expected);
  return enrolment_fact(name, claim, credential, credential.in_use() ? credential.used : now);
}

std::optional<Fact> Register::missing_enrolment(const std::string& name, const Claim& shown, WallMillis now) const {
  const auto site = sites_.find(name);
  const bool known = site != sites_.end() && site->second.credentials.contains(shown.serial);
  const Credential credential = known ? site->second.credentials.at(shown.serial) : Credential{};
  if (credential.in_use()) return std::nullopt;
  return enrolment_fact(name, shown, credential, now) + "&shown=1";
}

const Credential* Register::registered(const std::string& name, const Claim& shown) const {
  const auto site = sites_.find(name);
  if (site == sites_.end()) return nullptr;
  const auto found = site->second.credentials.find(shown.serial);
  return found != site->second.credentials.end() && found->second.key == shown.key ? &found->second : nullptr;
}

std::optional<Fact> Register::changed_trust(const std::string& name, const Claim& shown, const std::string& ca,
                                            WallMillis now) const {
  const Credential* const credential = registered(name, shown);
  if (credential == nullptr || credential->trusts == ca) return std::nullopt;
  const WallMillis at = std::max(now, credential->trusts_since + milliseconds(1));
  return make_fact("trust", {{"name", name}, {"serial", shown.serial}, {"at", millis_text(at)}, {"ca", ca}});
}

Fact Register::revoke(const std::string& name, WallMillis now) const {
  return make_fact("revoke", {{"name", name}, {"at", millis_text(next_time_of_site(name, now))}});
}

Fact Register::announce(const Server& server, WallMillis now) const {
  const auto known = servers_.find(server.address);
  if (known != servers_.end() && known->second.server == server) return known->second.fact;
  Form fields{
      {"name", server.address}, {"at", millis_text(next_time_of_server(server.address, now))}, {"mqtt", server.mqtt}};
  fields.add("host", server.hosts);
  return make_fact("server", fields);
}

Fact Register::forget(const std::string& address, WallMillis now) const {
  return make_fact("forget", {{"name", address}, {"at", millis_text(next_time_of_server(address, now))}});
}

Fact Register::imported(const std::string& name, const std::string& serial) {
  return make_fact("import", {{"name", name}, {"serial", serial}});
}

Fact Register::blocked(const std::string& serial) { return make_fact("block", {{"serial", serial}}); }

Status Register::may_renew(const std::string& name, const std::string& serial) const {
  TRY(check_site_name(name));
  const auto found = sites_.find(name);
  const Site none;
  const Site& site = found != sites_.end() ? found->second : none;
  const bool known = site.credentials.contains(serial);
  if (blocked_.contains(serial) || (known && site.has_ended(serial)))
    return refusal(
        "the certificate of {0} is revoked; to let this site in again, run `edgelog agent invite {0}` on a "
        "server, and enrol with the new code",
        name);
  // A server that missed the enrolment still renews, unless it has a reason to doubt.
  if (known || (!site.revoked && site.current() == nullptr)) return Ok{};
  return Error{Code::not_found, fmt::format("this server does not know this certificate of {}", name)};
}

std::set<std::string> Register::ended_serials() const {
  std::set<std::string> serials = blocked_;
  for (const auto& [name, site] : sites_)
    for (const auto& [serial, credential] : site.credentials)
      if (!serial.empty() && site.has_ended(serial)) serials.insert(serial);
  return serials;
}

std::vector<Server> Register::servers() const {
  std::vector<Server> all;
  for (const auto& [address, entry] : servers_)
    if (entry.server) all.push_back(*entry.server);
  return all;
}

}  // namespace edgelog::enrol
