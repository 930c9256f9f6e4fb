#pragma once
// Who may connect: the sites, their certificates, and the servers. The register is a set of facts that only grows, and
// every answer depends on that set alone (R1), so servers agree once they have exchanged their facts. Pure.
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/base/time.h"

namespace edgelog::enrol {

// One line of the register; ../README.md has the format.
using Fact = std::string;

// One invitation or imported login, and all certificates that carry its serial number.
struct Credential {
  WallMillis since{0};    // of the invitation; 0: imported
  WallMillis expires{0};  // of the invitation
  WallMillis used{0};     // when a key took the invitation
  std::string issuer;     // the only server that accepts the invitation (R2)
  std::string site;       // the agent's setting of that name
  std::string key;        // its fingerprint
  bool imported = false;
  bool claimed = false;     // the key came with the invitation's secret, not only with a renewal
  std::string trusts = {};  // the fingerprint of the site's CA; empty: it would not follow a successor
  WallMillis trusts_since{0};

  bool lacks_invitation() const { return !imported && (issuer.empty() || !claimed); }
  bool in_use() const { return imported || !key.empty(); }
};

struct Site {
  std::map<std::string, Credential> credentials;  // by serial number; an imported password has the empty one
  std::optional<WallMillis> revoked;              // ends what was invited until then

  // Revoked, or replaced by a later credential that is in use. Once true, it stays true (R3).
  bool has_ended(const std::string& serial) const;
  // The credential with which the site can connect, or null.
  const Credential* current() const;
  // Its latest invitation, if that is neither used nor revoked; or null.
  const Credential* pending() const;
  bool is_locked_out() const { return revoked && current() == nullptr; }
};

struct Server {
  std::string address;             // HOST:PORT of its enrolment service
  std::string mqtt;                // HOST:PORT for sites
  std::vector<std::string> hosts;  // all names under which sites reach it
  bool operator==(const Server&) const = default;
};

struct Invite {
  std::string name, serial, site, issuer;
  Duration valid{};
  bool replace = false;  // the name may be in use
};

struct Claim {
  std::string serial, key;
  std::string server = {};    // that was asked
  std::string expected = {};  // the name that the site must keep; empty: any
};

// Code::invalid unless it can be an agent's id that no gateway or monitor uses.
Status check_site_name(const std::string& name);

class Register {
 public:
  // Facts of an unknown kind are kept, so that they reach newer servers. False if it was known.
  bool add(const Fact& fact);
  bool has(const Fact& fact) const { return facts_.contains(fact); }
  // In the order in which they were added.
  const std::vector<std::string_view>& facts() const { return order_; }

  // These decide, and return the fact to add. A refusal says why, for the operator.
  Result<Fact> invite(const Invite& invite, WallMillis now) const;
  // The same key gets the same fact again. Code::not_found: the invitation is another server's.
  Result<Fact> enrol(const Claim& claim, WallMillis now) const;
  // For a certificate that may be renewed. A register from a backup lacks later enrolments, and can revoke only the
  // serial numbers that it knows.
  std::optional<Fact> missing_enrolment(const std::string& name, const Claim& shown, WallMillis now) const;
  // Nothing if that is known already, or the register has another key.
  std::optional<Fact> changed_trust(const std::string& name, const Claim& shown, const std::string& ca,
                                    WallMillis now) const;
  Fact revoke(const std::string& name, WallMillis now) const;
  Fact announce(const Server& server, WallMillis now) const;
  Fact forget(const std::string& address, WallMillis now) const;
  static Fact imported(const std::string& name, const std::string& serial);
  static Fact blocked(const std::string& serial);

  // For a certificate that the CA signed. Code::not_found: another server may know better.
  Status may_renew(const std::string& name, const std::string& serial) const;
  // The credential with this name, serial number and key, or null. Only such a certificate outlives its CA (R7).
  const Credential* registered(const std::string& name, const Claim& shown) const;
  std::set<std::string> ended_serials() const;
  const std::map<std::string, Site>& sites() const { return sites_; }
  const std::string& name_of(const std::string& serial) const { return names_.at(serial); }
  std::vector<Server> servers() const;
  // Every name that a server has ever had: sites may use it after that server is replaced or forgotten.
  const std::set<std::string>& hosts() const { return hosts_; }

 private:
  struct ServerEntry {
    WallMillis at{0};
    Fact fact;  // decides between equal times
    std::optional<Server> server;
  };
  void add_server(const Fact& fact, std::string address, WallMillis at, std::optional<Server> server);
  WallMillis next_time_of_site(const std::string& name, WallMillis now) const;
  WallMillis next_time_of_server(const std::string& address, WallMillis now) const;

  std::set<Fact> facts_;
  std::vector<std::string_view> order_;  // views of facts_
  std::map<std::string, Site> sites_;
  std::map<std::string, std::string> names_;  // by serial number
  std::set<std::string> blocked_, hosts_;
  std::map<std::string, ServerEntry> servers_;
};

// "2026-12-18 03:00 UTC"
std::string minute_text(WallMillis at);

}  // namespace edgelog::enrol
