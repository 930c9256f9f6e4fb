// What a stranger sends in a login, and what a server sends to our client: two messages, separated by a line end.
// Nobody gets in without the password, and no server is believed without it.
#include <algorithm>
#include <string_view>

#include "common/base/assert.h"
#include "common/sasl/client.h"
#include "common/sasl/server.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace edgelog::sasl;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::string_view first = input.substr(0, input.find('\n')),
                         second = input.substr(std::min(size, first.size() + 1));
  if (const auto plain = parse_plain(input)) ASSERT(!plain->user.empty() && !plain->password.empty());
  for (const Scram scram : scram_mechanisms) {
    auto server = ScramServer::begin(scram, first);
    if (!server) continue;
    ASSERT(!server->user().empty());
    server->challenge(make_verifier(scram, "a key that the corpus does not know", "salt", iterations_min), "server");
    ASSERT(!server->finish(second));
  }
  Client client({"SCRAM-SHA-256", "user", "a password that the corpus does not know"}, "client");
  if (client.answer(first)) ASSERT(!client.answer(second));
  return 0;
}
