#include "common/sasl/server.h"

#include <gtest/gtest.h>

#include "common/text/base64.h"

namespace edgelog::sasl {
namespace {

using namespace std::string_literals;

// The example of RFC 7677, section 3.
const std::string clients_nonce = "rOprNGfwEbeRWgbNEkqO",
                  both_nonces = clients_nonce + "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
const std::string published_salt = *text::from_base64("W22ZaJ0SNY7soEsUEjb6gQ==");
const std::string published_challenge = "r=" + both_nonces + ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
const std::string pencil = salted_password(Scram::sha256, "pencil", published_salt, 4096);
const Verifier users_verifier = make_verifier(Scram::sha256, pencil, published_salt, 4096);

ScramServer challenged() {
  ScramServer server = *ScramServer::begin(Scram::sha256, "n,,n=user,r=" + clients_nonce);
  EXPECT_EQ(server.challenge(users_verifier, both_nonces.substr(clients_nonce.size())), published_challenge);
  return server;
}

// As a client that knows the password would end it.
std::string with_proof(const std::string& message) {
  const std::string transcript = "n=user,r=" + clients_nonce + "," + published_challenge + "," + message;
  const std::string proof = exclusive_or(hmac(Scram::sha256, pencil, "Client Key"),
                                         hmac(Scram::sha256, users_verifier.stored_key, transcript));
  return message + ",p=" + text::base64(as_bytes(proof));
}

TEST(SaslServer, FollowsThePublishedScramExchange) {
  EXPECT_EQ(challenged().finish("c=biws,r=" + both_nonces + ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="),
            "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
}

TEST(SaslServer, RefusesAWrongOrMissingProof) {
  for (const char* proof : {"", ",p=", ",p=AAAA", ",p=eHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=", ",p=*"})
    EXPECT_FALSE(challenged().finish("c=biws,r=" + both_nonces + proof)) << proof;
}

TEST(SaslServer, TakesOnlyItsOwnNonceAndHeader) {
  EXPECT_TRUE(challenged().finish(with_proof("c=biws,r=" + both_nonces)));
  EXPECT_TRUE(challenged().finish(with_proof("c=biws,r=" + clients_nonce + both_nonces)));  // old librdkafka
  for (const std::string& message : {"c=biws,r=" + clients_nonce, "c=biws,r=x" + both_nonces,
                                     "c=biws,r=" + both_nonces + "x", "c=eSws,r=" + both_nonces, "r=" + both_nonces})
    EXPECT_FALSE(challenged().finish(with_proof(message))) << message;
}

TEST(SaslServer, ReadsTheFirstMessageStrictly) {
  EXPECT_EQ(ScramServer::begin(Scram::sha512, "y,a=a=3Db=2C,n=a=3Db=2C,r=x,extension=1")->user(), "a=b,");
  for (const std::string& message : {""s, "n,"s, "n,,"s, "p=tls-unique,,n=a,r=x"s, "n,a=admin,n=a,r=x"s, "n,,n=,r=x"s,
                                     "n,,n=a"s, "n,,n=a=,r=x"s, "n,,m=1,n=a,r=x"s, "n,,n=a,r=x y"s, "n,,n=a\0,r=x"s})
    EXPECT_FALSE(ScramServer::begin(Scram::sha512, message)) << message;
}

TEST(SaslServer, ReadsPlainStrictly) {
  EXPECT_EQ(parse_plain("\0a\0b"s)->password, "b");
  EXPECT_EQ(parse_plain("a\0a\0b"s)->user, "a");
  for (const std::string& message : {""s, "a\0b"s, "\0\0b"s, "\0a\0"s, "admin\0a\0b"s, "\0a\0b\0"s})
    EXPECT_FALSE(parse_plain(message));
  EXPECT_TRUE(password_matches(Scram::sha256, users_verifier, "pencil"));
  EXPECT_FALSE(password_matches(Scram::sha256, users_verifier, "pencil "));
}

TEST(SaslServer, ADecoyKeepsItsSalt) {
  const Verifier decoy = decoy_verifier(Scram::sha512, "key", "nobody");
  EXPECT_EQ(decoy, decoy_verifier(Scram::sha512, "key", "nobody"));
  EXPECT_NE(decoy.salt, decoy_verifier(Scram::sha512, "key", "another").salt);
  EXPECT_NE(decoy.salt, decoy_verifier(Scram::sha512, "other key", "nobody").salt);
}

}  // namespace
}  // namespace edgelog::sasl
