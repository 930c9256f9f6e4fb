#include "common/enrol/client.h"

#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <cstring>

#include "common/config/quantity.h"
#include "common/enrol/pki.h"
#include "common/http/connection.h"

namespace edgelog::enrol {
namespace {

constexpr timeval socket_timeout{5, 0};
constexpr Duration call_timeout = seconds(20);
constexpr std::size_t answer_bytes_max = 16 << 20;

struct Pin {
  std::string fingerprint;
  bool refused = false;
};

struct Reply {
  int status = 0;
  Form form;
};

Certificate share(X509* certificate) {
  X509_up_ref(certificate);
  return Certificate(certificate);
}

// Takes the place of OpenSSL's verification. The server sends the CA's certificate behind its own.
int check_service(X509_STORE_CTX* store, void* argument) {
  Pin& pin = *static_cast<Pin*>(argument);
  const Certificate shown = share(X509_STORE_CTX_get0_cert(store));
  const auto* const chain = X509_STORE_CTX_get0_untrusted(store);
  for (int i = 0; i < sk_X509_num(chain) && shown.name() == service_name; ++i) {
    X509* const issuer = sk_X509_value(chain, i);
    if (X509_get0_pubkey(issuer) == nullptr) continue;
    const Key key = share(issuer).key();
    if (shown.is_signed_by(key) && key.fingerprint() == pin.fingerprint) return 1;
  }
  pin.refused = true;
  X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_UNTRUSTED);
  return 0;
}

io::TlsSession begin_session(int socket, Pin& pin) {
  const std::unique_ptr<SSL_CTX, io::FreeTls> context(SSL_CTX_new(TLS_client_method()));
  ASSERT(context && SSL_CTX_set_min_proto_version(context.get(), TLS1_3_VERSION) == 1);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_cert_verify_callback(context.get(), check_service, &pin);
  io::TlsSession session(SSL_new(context.get()));
  ASSERT(session && SSL_set_fd(session.get(), socket) == 1);
  SSL_set_connect_state(session.get());
  return session;
}

int number_at(std::string_view text, std::size_t at) {
  int value = -1;
  if (at < text.size()) std::from_chars(text.data() + at, text.data() + text.size(), value);
  return value;
}

// Only our own service gets this far, and it always sends Content-Length.
std::optional<Reply> read_reply(http::Connection& connection) {
  constexpr std::string_view head_end = "\r\n\r\n", length_field = "\r\nContent-Length: ";
  const auto read_into = [&connection](std::string& text) {
    const std::string_view piece = connection.read(answer_bytes_max);
    text.append(piece);
    return !piece.empty();
  };
  std::string head;
  while (head.find(head_end) == std::string::npos)
    if (!read_into(head)) return std::nullopt;
  std::string body = head.substr(head.find(head_end) + head_end.size());
  head.resize(head.size() - body.size());
  const std::size_t field = head.find(length_field);
  if (field == std::string::npos) return std::nullopt;
  while (std::ssize(body) < number_at(head, field + length_field.size()))
    if (!read_into(body)) return std::nullopt;
  return Reply{number_at(head, head.find(' ') + 1), Form::parse(body)};
}

Result<Reply> exchange(Descriptor socket, const Service& service, std::string_view request) {
  Pin pin{service.ca_fingerprint};
  io::TlsSession session = begin_session(socket.get(), pin);
  http::Connection connection(socket.release(), std::move(session));
  connection.allow_time(call_timeout);
  connection.allow_bytes(answer_bytes_max);
  for (ssize_t sent = 0; sent >= 0 && !request.empty(); request.remove_prefix(sent < 0 ? 0 : sent))
    sent = connection.write(request.data(), request.size());
  auto reply = request.empty() ? read_reply(connection) : std::nullopt;
  if (reply) return std::move(*reply);
  return Error{Code::io, service.address + (pin.refused ? ": not an enrolment service of this installation: its "
                                                          "certificate is another's; check DNS, and proxies on the way"
                                                        : ": no complete answer over TLS")};
}

}  // namespace

Status connect_to_each(const std::string& address, const std::function<bool(Descriptor)>& use) {
  const auto endpoint = config::parse_endpoint(address);
  if (!endpoint) return Error{Code::io, fmt::format("{}: expected {}", address, endpoint.error().what)};
  addrinfo hints{}, *found = nullptr;
  hints.ai_socktype = SOCK_STREAM;
  if (const int error = ::getaddrinfo(endpoint->host.c_str(), std::to_string(endpoint->port).c_str(), &hints, &found))
    return Error{Code::io, fmt::format("{}: {}", address, ::gai_strerror(error))};
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> list(found, ::freeaddrinfo);
  int reason = 0;
  bool connected = false;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    Descriptor socket(::socket(each->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const int on = 1;
    ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    for (const int option : {SO_SNDTIMEO, SO_RCVTIMEO})  // the first also limits connect()
      ::setsockopt(socket.get(), SOL_SOCKET, option, &socket_timeout, sizeof socket_timeout);
    if (::connect(socket.get(), each->ai_addr, each->ai_addrlen) != 0) {
      reason = errno == EINPROGRESS ? ETIMEDOUT : errno;
      continue;
    }
    connected = true;
    if (use(std::move(socket))) break;
  }
  if (connected) return Ok{};
  return Error{Code::io, fmt::format("{}: {}", address, std::strerror(reason))};
}

Result<Form> call(const Service& service, std::string_view path, const Form& request, const std::string& token) {
  std::signal(SIGPIPE, SIG_IGN);  // OpenSSL writes to the socket without MSG_NOSIGNAL
  const std::string body = request.encode();
  const std::string text = fmt::format(
      "POST {} HTTP/1.1\r\nHost: {}\r\nConnection: close\r\n{}Content-Type: application/x-www-form-urlencoded\r\n"
      "Content-Length: {}\r\n\r\n{}",
      path, service.address, token.empty() ? "" : "Authorization: Bearer " + token + "\r\n", body.size(), body);
  Result<Reply> reply = Reply{};
  TRY(connect_to_each(service.address, [&](Descriptor socket) {
    reply = exchange(std::move(socket), service, text);
    return reply && reply->status != status_misdirected && reply->status < 500;
  }));
  TRY(reply);
  if (reply->status == 200) return std::move(reply->form);
  const std::string reason = reply->form.text("error");
  if (reason.empty()) return Error{Code::io, fmt::format("{}: HTTP status {}", service.address, reply->status)};
  if (reply->status == 403) return Error{Code::invalid, reason};
  const Code code = reply->status == status_misdirected ? Code::not_found : Code::io;
  return Error{code, fmt::format("{}: {}", service.address, reason)};
}

}  // namespace edgelog::enrol
