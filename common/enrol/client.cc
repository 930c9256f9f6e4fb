#include "common/enrol/client.h"

#include <fmt/format.h>
#include <openssl/x509.h>

#include "common/config/quantity.h"
#include "common/enrol/succession.h"
#include "common/net/exchange.h"
#include "common/net/segment_size.h"
#include "common/text/numbers.h"

namespace edgelog::enrol {
namespace {

struct CallTimeouts {
  Duration connect, whole;
};
// A site may have 500 B/s and a round trip of 10 s. Servers, which show a token, should pass over a dead peer soon.
constexpr CallTimeouts site_timeouts{seconds(15), seconds(75)}, server_timeouts{seconds(5), seconds(20)};
constexpr std::string_view head_end = "\r\n\r\n";

struct Reply {
  int status = 0;
  Form form;
};

Certificate share(X509* certificate) {
  X509_up_ref(certificate);
  return Certificate(certificate);
}

// The server sends the CA's certificate behind its own, and then the links to all former CAs.
bool is_service_of(const std::string& ca_fingerprint, X509_STORE_CTX* store) {
  std::vector<Certificate> chain{share(X509_STORE_CTX_get0_cert(store))};
  const auto* const sent = X509_STORE_CTX_get0_untrusted(store);
  for (int i = 1; i < sk_X509_num(sent) && X509_get0_pubkey(sk_X509_value(sent, i)) != nullptr; ++i)
    chain.push_back(share(sk_X509_value(sent, i)));
  return chain.front().name() == service_name && descends_from(chain, ca_fingerprint);
}

// Only our own service gets this far, and it always sends Content-Length.
bool is_whole_reply(std::string_view answer) {
  constexpr std::string_view length_field = "\r\nContent-Length: ";
  const std::size_t end = answer.find(head_end), field = answer.substr(0, end).find(length_field);
  if (end == std::string_view::npos || field == std::string_view::npos) return false;
  return answer.size() - end - head_end.size() >=
         text::number_in<std::size_t>(answer.substr(field + length_field.size()));
}

// Errors as of io::exchange().
Result<Reply> ask(const Address& server, const Service& service, std::string_view request, const io::Proxy& proxy,
                  CallTimeouts timeouts) {
  bool refused = false;
  const auto tls = std::make_shared<io::TlsContext>([&](X509_STORE_CTX* chain) {
    refused = !is_service_of(service.ca_fingerprint, chain);
    return !refused;
  });
  // A call has a few kilobytes, so small segments cost little, and they pass a path that drops large packets.
  const auto answer = io::exchange(
      server, {request, is_whole_reply, timeouts.whole, tls, proxy, timeouts.connect, io::smallest_segment_bytes});
  if (!answer && answer.error().code != Code::closed) return answer.error();
  if (!answer)
    return Error{Code::closed, refused ? "not an enrolment service of this installation: its certificate is another's; "
                                         "check DNS, and proxies on the way"
                                       : "no complete answer over TLS"};
  const std::string_view whole = *answer;
  return Reply{text::number_in(whole.substr(whole.find(' ') + 1), -1),
               Form::parse(whole.substr(whole.find(head_end) + head_end.size()))};
}

// Until one address gives a final answer. What a server said counts more than that the next one is down.
Result<Reply> ask_each_address(const Service& service, std::string_view request, const io::Proxy& proxy,
                               CallTimeouts timeouts) {
  const auto endpoint = config::parse_endpoint(service.address);
  if (!endpoint) return Error{Code::io, "expected " + endpoint.error().what};
  if (proxy.serves(endpoint->host)) return ask({endpoint->host, endpoint->port}, service, request, proxy, timeouts);
  Result<Reply> best = Error{Code::io, "cannot resolve the host name"};
  const auto connected = [](const Result<Reply>& reply) { return reply || reply.error().code == Code::closed; };
  for (const std::string& host : io::addresses_of(endpoint->host)) {
    Result<Reply> reply = ask({host, endpoint->port}, service, request, {}, timeouts);
    if (connected(reply) || !connected(best)) best = std::move(reply);
    if (best && best->status != status_misdirected && best->status < 500) break;
  }
  return best;
}

}  // namespace

Result<Form> call(const Service& service, std::string_view path, const Form& request, const std::string& token,
                  const io::Proxy& proxy) {
  const std::string body = request.encode();
  const std::string text = fmt::format(
      "POST {} HTTP/1.1\r\nHost: {}\r\nConnection: close\r\n{}Content-Type: application/x-www-form-urlencoded\r\n"
      "Content-Length: {}\r\n\r\n{}",
      path, service.address, token.empty() ? "" : "Authorization: Bearer " + token + "\r\n", body.size(), body);
  auto reply = ask_each_address(service, text, proxy, token.empty() ? site_timeouts : server_timeouts);
  if (!reply) return Error{Code::io, fmt::format("{}: {}", service.address, reply.error().what)};
  if (reply->status == 200) return std::move(reply->form);
  const std::string reason = reply->form.text("error");
  if (reason.empty()) return Error{Code::io, fmt::format("{}: HTTP status {}", service.address, reply->status)};
  if (reply->status == 403) return Error{Code::invalid, reason};
  const Code code = reply->status == status_misdirected ? Code::not_found : Code::io;
  return Error{code, fmt::format("{}: {}", service.address, reason)};
}

}  // namespace edgelog::enrol
