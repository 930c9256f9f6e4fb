#pragma once
// The answers of the enrolment service; ../README.md lists the requests. Any thread.
#include <string>

#include "common/text/strings.h"
#include "enrol/adapters/server_folder.h"

namespace edgelog::enrol {

// Errors: Code::invalid is a refusal, Code::not_found a request that another server may answer.
class RequestHandler {
 public:
  // `lifetime`: of a site's certificate.
  RequestHandler(ServerFolder& home, Duration lifetime) : home_(home), lifetime_(lifetime) {}

  Result<Form> enrol(const Form& request);
  Result<Form> renew(const Form& request);
  Result<Form> join(const Form& request);
  // For other servers only.
  Result<Form> sync(const Form& request);

 private:
  Form welcome(const Certificate& certificate, const std::vector<Server>& servers) const;

  ServerFolder& home_;
  const Duration lifetime_;
  // Positions in the register count within one run: the file may be restored between two.
  const std::string run_ = text::hex(random_bytes(8));
};

// Stores what one joining server receives besides the shared files, and returns its invitation.
Result<Invitation> invite_server(const ServerFolder& home, const std::string& bundle, Duration valid);
// Deletes the bundles whose invitations have expired. Within ServerFolder::locked().
Status drop_expired_bundles(const ServerFolder& home);

}  // namespace edgelog::enrol
