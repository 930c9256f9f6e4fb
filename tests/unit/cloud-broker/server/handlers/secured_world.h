#pragma once
// A shard with `listen` and a listener of each kind. `client` is on `listen`; connect() and log_in() change the sender.
#include "cloud-broker/access/acl.h"
#include "common/sasl/client.h"
#include "tests/unit/cloud-broker/server/handlers/shard_world.h"

namespace edgelog::broker {

using access::Operation;
using access::Resource;

class SecuredWorld : public ShardWorld {
 protected:
  void SetUp() override {
    settings.listeners = {{{"sasl_ssl", "a.example", 1}, true, true},
                          {{"sasl_plaintext", "b.example", 2}, false, true},
                          {{"ssl", "c.example", 3}, true, false},
                          {{"plaintext", "d.example", 4}, false, false}};
    settings.superuser_password = "admin's password";
    ShardWorld::SetUp();
  }

  ConnectionId connect(const std::string& listener) {
    sender = ConnectionId{++connections};
    shard->opened(sender, "10.0.0.7", listener);
    return sender;
  }
  bool is_closed(ConnectionId connection) const { return std::ranges::count(closed_, connection) > 0; }

  // Lets the delay of a failure pass.
  template <class Response, class Request>
  Response ask_patiently(const Request& request) {
    const Ticket ticket = send(request, Request::api.last);
    if (!answered(ticket)) later(milliseconds(100));
    return response<Response>(ticket, Request::api.last);
  }
  ErrorCode log_in(const sasl::Credentials& credentials, const std::string& listener = "sasl_ssl") {
    connect(listener);
    const auto agreed = ask_patiently<wire::SaslHandshakeResponse>(wire::SaslHandshakeRequest{credentials.mechanism});
    if (agreed.error_code != ErrorCode::none) return agreed.error_code;
    sasl::Client login(credentials, "nonce");
    for (std::string message = login.first_message(); !message.empty();) {
      const auto answer =
          ask_patiently<wire::SaslAuthenticateResponse>(wire::SaslAuthenticateRequest{as_bytes(message)});
      last_refusal = answer.error_message.value_or("");
      if (answer.error_code != ErrorCode::none) return answer.error_code;
      message = *login.answer(as_text(answer.auth_bytes));
    }
    return ErrorCode::none;
  }

  template <class Response, class Request>
  Response ask_as_admin(const Request& request) {
    const ConnectionId before = sender;
    EXPECT_EQ(log_in({"PLAIN", "admin", settings.superuser_password}), ErrorCode::none);
    Response answer = ask<Response>(request);
    sender = before;
    return answer;
  }
  void set_password(const std::string& user, const std::string& password, sasl::Scram scram = sasl::Scram::sha512) {
    const std::string salted = sasl::salted_password(scram, password, "salt", 4096);
    wire::AlterUserScramCredentialsRequest request;
    request.upsertions.push_back({user, static_cast<std::int8_t>(scram), 4096, as_bytes("salt"), as_bytes(salted)});
    ASSERT_EQ(ask_as_admin<wire::AlterUserScramCredentialsResponse>(request).results.at(0).error_code, ErrorCode::none);
  }
  void grant(Operation operation, Resource resource, const std::string& name,
             access::Permission permission = access::Permission::allow,
             const std::string& principal = "User:ANONYMOUS") {
    const access::Acl acl{principal, resource, access::Pattern::literal, name, "*", operation, permission};
    const wire::CreateAclsRequest request{{access::to_wire(acl)}};
    ASSERT_EQ(ask_as_admin<wire::CreateAclsResponse>(request).results.at(0).error_code, ErrorCode::none);
  }

  std::string certificate_subject(ConnectionId) const override { return subject; }

  std::uint64_t connections = 1;
  std::string subject, last_refusal;
};

}  // namespace edgelog::broker
