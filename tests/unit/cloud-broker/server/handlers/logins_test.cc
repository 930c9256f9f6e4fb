// Who gets in, and what a stranger can do before.
#include "tests/unit/cloud-broker/server/handlers/secured_world.h"

namespace edgelog::broker {
namespace {

using Login = SecuredWorld;

TEST_F(Login, WorksWithEachMechanismAndAfterARestart) {
  set_password("alice", "one", sasl::Scram::sha256);
  set_password("bob", "two");
  grant(Operation::create, Resource::topic, "t", access::Permission::allow, "User:bob");
  restart();
  EXPECT_EQ(log_in({"SCRAM-SHA-256", "alice", "one"}, "sasl_plaintext"), ErrorCode::none);
  EXPECT_EQ(log_in({"PLAIN", "alice", "one"}), ErrorCode::none);
  EXPECT_EQ(create_topic("t"), ErrorCode::topic_authorization_failed);
  EXPECT_EQ(log_in({"SCRAM-SHA-512", "bob", "two"}), ErrorCode::none);
  EXPECT_EQ(create_topic("t"), ErrorCode::none);
  EXPECT_EQ(log_in({"SCRAM-SHA-256", "admin", settings.superuser_password}), ErrorCode::none);
  EXPECT_EQ(create_topic("u"), ErrorCode::none);
}

TEST_F(Login, FailsInTheSameWordsForUnknownUsersAndClosesTheConnection) {
  set_password("alice", "one");
  std::set<std::string> refusals;
  for (const char* mechanism : {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}) {
    for (const char* user : {"alice", "admin", "nobody"}) {
      EXPECT_EQ(log_in({mechanism, user, "wrong"}), ErrorCode::sasl_authentication_failed);
      EXPECT_TRUE(is_closed(sender));
      refusals.insert(last_refusal);
    }
  }
  EXPECT_EQ(refusals.size(), 1U);
  EXPECT_EQ(shard->metrics().failed_logins.value(), 9U);
}

TEST_F(Login, PlainNeedsTls) {
  EXPECT_EQ(log_in({"PLAIN", "admin", settings.superuser_password}, "sasl_plaintext"),
            ErrorCode::unsupported_sasl_mechanism);
  EXPECT_TRUE(is_closed(sender));
}

TEST_F(Login, AfterHandshakeVersion0MessagesAreBareFrames) {
  connect("sasl_plaintext");
  ask<wire::SaslHandshakeResponse>(wire::SaslHandshakeRequest{"SCRAM-SHA-512"}, 0);
  sasl::Client login({"SCRAM-SHA-512", "admin", settings.superuser_password}, "nonce");
  for (std::string message = login.first_message(); !message.empty();) {
    const Ticket ticket{next_ticket_++};
    shard->request(at, sender, ticket, std::as_writable_bytes(std::span(message)));
    message = *login.answer(as_text(responses.at(ticket)));
  }
  EXPECT_EQ(create_topic("t"), ErrorCode::none);
}

TEST_F(Login, AStrangerGetsApiVersionsAndNothingElseEvenInTheMiddleOfALogin) {
  grant(Operation::all, Resource::topic, "*", access::Permission::allow, "User:*");
  for (const bool begun : {false, true}) {
    connect("sasl_ssl");
    EXPECT_FALSE(ask<wire::ApiVersionsResponse>(wire::ApiVersionsRequest{}, 0).apis.empty());
    if (begun) ask<wire::SaslHandshakeResponse>(wire::SaslHandshakeRequest{"PLAIN"});
    const Ticket ticket = send(wire::MetadataRequest{}, 1);
    later(milliseconds(100));
    EXPECT_FALSE(answered(ticket));
    EXPECT_TRUE(is_closed(sender));
  }
}

TEST_F(Login, ChangingAPasswordEndsItsConnectionsAndItsLoginsUnderWay) {
  set_password("alice", "one");
  set_password("bob", "two");
  log_in({"PLAIN", "bob", "two"});
  const ConnectionId bob = sender;
  log_in({"PLAIN", "alice", "one"});
  const ConnectionId alice = sender;
  connect("sasl_ssl");
  ask<wire::SaslHandshakeResponse>(wire::SaslHandshakeRequest{"SCRAM-SHA-512"});
  sasl::Client login({"SCRAM-SHA-512", "alice", "one"}, "nonce");
  const auto step = [&](const std::string& message) {
    return ask_patiently<wire::SaslAuthenticateResponse>(wire::SaslAuthenticateRequest{as_bytes(message)});
  };
  const std::string proof = *login.answer(as_text(step(login.first_message()).auth_bytes));
  set_password("alice", "three");
  EXPECT_TRUE(is_closed(alice));
  EXPECT_FALSE(is_closed(bob));
  EXPECT_EQ(step(proof).error_code, ErrorCode::sasl_authentication_failed);
}

TEST_F(Login, ACertificateNamesItsUserAndNeverTheSuperuser) {
  grant(Operation::create, Resource::topic, "t", access::Permission::allow, "User:CN=billing");
  for (const std::string name : {"admin", "CN=billing"}) {
    subject = name;
    connect("ssl");
    EXPECT_EQ(create_topic("t"), name == "admin" ? ErrorCode::topic_authorization_failed : ErrorCode::none);
  }
  subject = "";
  connect("ssl");
  EXPECT_FALSE(answered(send(wire::MetadataRequest{}, 1)));
  EXPECT_TRUE(is_closed(sender));
}

TEST_F(Login, EachListenerIsToldItsOwnAddress) {
  EXPECT_EQ(ask<wire::MetadataResponse>(wire::MetadataRequest{}).brokers.at(0).port, 9092);
  connect("plaintext");
  EXPECT_EQ(ask<wire::MetadataResponse>(wire::MetadataRequest{}).brokers.at(0).host, "d.example");
  EXPECT_EQ(ask<wire::DescribeClusterResponse>(wire::DescribeClusterRequest{}).brokers.at(0).port, 4);
}

TEST_F(Login, ListenCannotManageUsersOrAcls) {
  const wire::CreateAclsRequest acls{{{2, "t", 3, "User:a", "*", 3, 3}}};
  EXPECT_EQ(ask<wire::CreateAclsResponse>(acls).results.at(0).error_code, ErrorCode::security_disabled);
  const wire::AlterUserScramCredentialsRequest users{{{"a", 1}}, {}};
  EXPECT_EQ(ask<wire::AlterUserScramCredentialsResponse>(users).results.at(0).error_code, ErrorCode::security_disabled);
}

}  // namespace
}  // namespace edgelog::broker
