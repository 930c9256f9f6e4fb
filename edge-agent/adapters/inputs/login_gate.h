#pragma once
// Behind a proxy every client comes from localhost, where a server may admit anyone. So clients of other machines pass
// only once the server has refused a connection without a login, or has also accepted one at the address that they
// came to. The check names no user, so it locks none out. Loop thread.
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/net/byte_link.h"
#include "common/net/listener.h"

namespace edgelog::agent {

class LoginGate {
 public:
  // `server` is on loopback. `pass` gets each connection that may go on.
  LoginGate(io::Loop& loop, Address server, std::shared_ptr<io::TlsContext> tls, io::Listener::Accepted pass);
  // Passes the connection, now or after the check, or closes it.
  void screen(std::unique_ptr<io::Stream> stream, const io::Listener::Hosts& hosts);
  void stop();
  // Why clients are refused; empty: they are not.
  const std::string& problem() const { return problem_; }

 private:
  enum class Step : std::uint8_t { idle, asks_loopback, asks_network };
  enum class Answer : std::uint8_t { accepted, refused, none };
  struct Waiting {
    std::unique_ptr<io::Stream> stream;
    io::Listener::Hosts hosts;
  };

  io::ByteLinkHandlers link_handlers();
  void ask(Step step);
  void answered(Answer answer);
  void decide(std::string problem);

  const Address server_;
  const io::Listener::Accepted pass_;
  io::ByteLink link_;
  io::Alarm alarm_;  // the timeout of a step, or the next check while there is a problem
  Step step_ = Step::idle;
  std::string local_;                          // this machine's address that the check is about
  std::map<std::string, Instant> open_until_;  // by such an address
  std::vector<Waiting> waiting_;
  std::string problem_;
};

}  // namespace edgelog::agent
