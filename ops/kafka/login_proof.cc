#include "ops/kafka/login_proof.h"

#include "common/base/client_names.h"
#include "common/client/login.h"
#include "common/wire/sasl_authenticate.h"

namespace edgelog::ops {
namespace {

constexpr wire::Version proof_version = 1;  // of SaslAuthenticate, since Kafka 2.2

// Of the server's first message of SCRAM (RFC 5802, section 7). Empty for any other frame.
std::string salt_in(Bytes frame) {
  std::int32_t correlation_id = 0;
  wire::SaslAuthenticateResponse response;
  if (!wire::take_response_header(frame, wire::sasl_authenticate_api, proof_version, correlation_id) ||
      !wire::decode(frame, proof_version, response))
    return "";
  std::string_view challenge = as_text(response.auth_bytes);
  return sasl::take_attribute(challenge, "r=").empty() ? "" : std::string(sasl::take_attribute(challenge, "s="));
}

class LoginProof final : private LinkEvents {
 public:
  LoginProof(const ClusterOptions& options, const sasl::Credentials& credentials)
      : tcp_(loop_, {.tls = io::make_tls(options.security.tls)}),
        login_(credentials, std::string(monitor_client_id), proof_version) {}

  Result<std::string> run(const Address& broker, Duration timeout) {
    io::Alarm alarm(loop_, [this] { fail("no answer in time"); });
    alarm.wake_at(io::boottime_now() + timeout);
    tcp_.dial(broker, *this);
    while (!outcome_) loop_.run_one();
    return *outcome_;
  }

 private:
  void opened(LinkId link) override { tcp_.send(link, login_.first_request()); }
  void closed(LinkId, const std::string& reason) override { fail(reason); }

  void received(LinkId link, Bytes frame) override {
    if (salt_.empty()) salt_ = salt_in(frame);
    auto next = login_.take(frame);
    if (next && !next->empty()) return tcp_.send(link, std::move(*next));
    if (next)
      outcome_.emplace(salt_);
    else if (next.error().code == Code::unauthenticated)
      outcome_.emplace(Error{Code::invalid, next.error().what});
    else
      outcome_.emplace(Error{Code::unsupported, next.error().what});
  }

  void fail(const std::string& reason) {
    if (!outcome_) outcome_.emplace(Error{Code::timeout, reason});
  }

  io::Loop loop_;
  io::TcpClient tcp_;
  client::Login login_;
  std::string salt_;
  std::optional<Result<std::string>> outcome_;
};

}  // namespace

Result<std::string> prove_login(const ClusterOptions& personal, const Address& broker) {
  ASSERT(personal.security.login.has_value());
  return LoginProof(personal, *personal.security.login).run(broker, personal.timeout);
}

}  // namespace edgelog::ops
