#pragma once
// One server's folder: the CA, the register, and what Mosquitto's files are made from. Any thread.
#include <memory>
#include <string>
#include <vector>

#include "common/enrol/form.h"
#include "common/enrol/invitation.h"
#include "enrol/adapters/authority.h"
#include "enrol/adapters/register_file.h"

namespace edgelog::enrol {

// The files that all servers have in common. A server that joins receives them.
inline constexpr const char* shared_files[] = {"ca.key", "ca.pem",           "acl",
                                               "passwd", "gateway.password", "monitor.password"};

class ServerFolder {
 public:
  // Code::not_found: the server is not set up.
  static Result<std::unique_ptr<ServerFolder>> open(const std::string& folder);
  // Completes a folder that has the shared files and a register.
  static Status settle(const std::string& folder, const std::string& address, const std::string& mosquitto_folder);
  // Whether settle() has changed anything, or the CA was replaced, since this object was opened.
  bool is_outdated() const;

  std::string path(std::string_view file) const { return folder_ + "/" + std::string(file); }
  const std::string& address() const { return address_; }
  // The port of address() first, then those that the service had earlier: some sites may know no other.
  const std::vector<std::uint16_t>& ports() const { return ports_; }
  const std::string& mosquitto_folder() const { return mosquitto_folder_; }
  const Authority& authority() const { return authority_; }
  Service service_at(const std::string& address) const { return {address, ca_fingerprint_}; }
  // Shows other servers that the caller has the CA's key.
  const std::string& server_token() const { return server_token_; }

  // Fails once the CA has been replaced, so that nothing is issued or published with the old one.
  Status locked(const std::function<Status(const Register&)>& work);
  // These four only within locked().
  Status append(const std::vector<Fact>& facts) { return register_.append(facts); }
  // Brings Mosquitto's files up to date, and renews its certificate when that is due.
  Status publish(const Register& known) const;
  // One of the shared files. While the operator's `acl` or `passwd` has a mistake, its last good text.
  Result<std::string> shared_file(const std::string& name) const;
  // What is wrong with the files that the operator may edit. Keeps a copy of each that is good.
  std::vector<std::string> review_edits() const;
  // Appends and publishes, with the lock.
  Status learn(const std::vector<Fact>& facts);

 private:
  ServerFolder(std::string folder, const Form& own, Authority authority, const std::string& key_text);
  bool has_former_ca() const;
  Status follow_own_ca() const;
  Result<std::string> server_certificate(const Register& known) const;
  Result<std::string> supervisor_login() const;
  Status review_entries(const std::string& name) const;
  Status review_conf() const;

  const std::string folder_, settings_, address_, mosquitto_folder_;
  const std::vector<std::uint16_t> ports_;
  const Authority authority_;
  const std::string ca_fingerprint_, server_token_;
  RegisterFile register_;
};

// Refuses a clock that is evidently unset: certificates would be expired when they are issued.
Result<WallMillis> trusted_now();

}  // namespace edgelog::enrol
