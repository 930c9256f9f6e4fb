#pragma once
// The HTTP server of every program. cpp-httplib listens and accepts, parses the request line, answers Expect and HEAD,
// and writes each answer. Headers and bodies are read by our own code, and a connection has a thread only while it has
// a request (docs/internals/decisions/inputs.md). Handlers run on the server's threads, several at once, and may block;
// everything else is for the owner's thread.
//
//   http::Server server({.threads = 8, .body_bytes_max = 1 << 20});
//   server.post("/events/*", [](const http::Request& request) { return store(request.rest, request.body); },
//               http::Login{.token = token});
//   TRY(server.start("::", 8080));
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/base/time.h"
#include "common/http/login.h"
#include "common/http/message.h"

namespace edgelog::http {

// A file that is compiled into the program.
struct Asset {
  std::string_view name, content;
};

struct ServerOptions {
  std::string purpose = "HTTP";           // names the port in errors
  std::size_t threads = 3;                // requests served at once; further ones wait
  std::size_t connections_max = 256;      // or as many as the limit on open files allows; further ones get 503
  std::size_t body_bytes_max = 64 << 10;  // after decompression; beyond it: 413
  Duration client_timeout = seconds(10);  // for sending one whole request, and for taking one whole answer
  Duration idle_timeout = seconds(5);     // before a request
  // PEM files; with them the server speaks HTTPS only. A renewed certificate is used from the next connection on.
  std::string certificate_file = {}, key_file = {};
  Headers headers = {};  // added to every answer
  // Told of each request that reached no handler, on the server's threads. Of some, only the peer is known.
  // `status` is 0 where the connection did not get as far as HTTP.
  std::function<void(const Request&, int status, std::string_view why)> rejected = {};
  // Told instead of `rejected` where a Digest client would try again by itself: it sent no login, or a stale one.
  std::function<void(const Request&, std::string_view why)> challenged = {};
  // Told besides `rejected` where the login was right, and the body can never be read. The request has its beginning.
  std::function<void(const Request&, const Answer& refusal)> body_refused = {};
};

class Server {
 public:
  using Handler = std::function<Answer(const Request&)>;

  explicit Server(ServerOptions options = {});
  ~Server();  // stops
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Before start(). A path matches exactly or, if it ends in *, as a prefix; the first match wins. The login is checked
  // before the body is read. A GET route also answers HEAD.
  void route(std::string method, std::string path, Handler handler, Login login = {});
  void get(std::string path, Handler handler, Login login = {});
  void post(std::string path, Handler handler, Login login = {});
  // Serves each as /NAME, and index.html also as /. Their text outlives the server.
  void assets(std::span<const Asset> files);

  // `host`: a name, an IPv4 or an IPv6 address; "::" is every address of both. Port 0: any.
  // Code::exists: the address is taken or not ours. Code::invalid: the certificate or its key is unusable.
  Status start(const std::string& host, std::uint16_t port);
  std::uint16_t port() const;
  std::size_t connections_max() const;  // after start()
  // Ends the threads. Handlers that are running finish, and their answers are sent.
  void stop();

 private:
  class Engine;
  std::unique_ptr<Engine> engine_;
};

}  // namespace edgelog::http
