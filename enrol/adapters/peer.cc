#include "enrol/adapters/peer.h"

#include "common/config/quantity.h"
#include "common/enrol/client.h"
#include "common/io/loop.h"
#include "common/net/rehearsal.h"

namespace edgelog::enrol {
namespace {

// What a rehearsal revokes must not spread to the real servers.
bool is_of_original_cluster(const std::string& address) {
  const auto endpoint = config::parse_endpoint(address);
  return endpoint && io::restored_host(endpoint->host) != io::RestoredHost::none;
}

}  // namespace

Result<std::vector<std::string>> Peer::addresses(ServerFolder& home) {
  std::vector<std::string> found;
  TRY(home.locked([&](const Register& known) {
    for (const Server& server : known.servers())
      if (server.address != home.address() && !is_of_original_cluster(server.address)) found.push_back(server.address);
    return Ok{};
  }));
  return found;
}

Status Peer::pull() {
  std::vector<Fact> own;
  TRY(home_.locked([&](const Register& known) {
    for (const Server& server : known.servers())
      if (server.address == home_.address()) own.push_back(known.announce(server, io::wall_now()));
    return Ok{};
  }));
  for (;;) {
    Form request{{"run", run_}, {"from", std::to_string(next_)}};
    request.add("fact", own);
    const auto answer = TAKE(call(home_.service_at(address_), "/v1/sync", request, home_.server_token()));
    if (const std::vector<Fact> facts = answer.texts("fact"); !facts.empty()) TRY(home_.learn(facts));
    run_ = answer.text("run");
    next_ = answer.number("next");
    if (answer.number("left") == 0) return Ok{};
  }
}

Status Peer::tell(const std::vector<Fact>& facts) const {
  Form request;
  request.add("fact", facts);
  TRY(call(home_.service_at(address_), "/v1/sync", request, home_.server_token()));
  return Ok{};
}

}  // namespace edgelog::enrol
