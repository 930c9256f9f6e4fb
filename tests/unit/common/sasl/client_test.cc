#include "common/sasl/client.h"

#include <gtest/gtest.h>

namespace edgelog::sasl {
namespace {

// The example of RFC 7677, section 3.
Client example() { return Client({"SCRAM-SHA-256", "user", "pencil"}, "rOprNGfwEbeRWgbNEkqO"); }
const std::string nonce = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0", salt = ",s=W22ZaJ0SNY7soEsUEjb6gQ==";

TEST(SaslClient, FollowsThePublishedScramExchange) {
  Client client = example();
  EXPECT_EQ(client.first_message(), "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
  EXPECT_EQ(*client.answer(nonce + salt + ",i=4096"),
            "c=biws," + nonce + ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
  EXPECT_EQ(*client.answer("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="), "");
}

TEST(SaslClient, RefusesAServerWithoutThePassword) {
  for (const char* last : {"", "v=", "v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=", "e=invalid-proof"}) {
    Client client = example();
    ASSERT_TRUE(client.answer(nonce + salt + ",i=4096"));
    EXPECT_FALSE(client.answer(last)) << last;
  }
}

TEST(SaslClient, RefusesWeakAndMalformedChallenges) {
  for (const std::string& challenge :
       {std::string(), nonce + salt, nonce + salt + ",i=1", nonce + salt + ",i=99999999999", nonce + salt + ",i=4096x",
        nonce + ",s=*,i=4096", "r=other" + salt + ",i=4096", "m=x," + nonce + salt + ",i=4096"})
    EXPECT_FALSE(example().answer(challenge)) << challenge;
}

TEST(SaslClient, EncodesNames) {
  EXPECT_EQ(Client({"SCRAM-SHA-512", "a=b,c", "p"}, "x").first_message(), "n,,n=a=3Db=2Cc,r=x");
  EXPECT_EQ(Client({"PLAIN", "a", "b"}, "x").first_message(), std::string("\0a\0b", 4));
}

}  // namespace
}  // namespace edgelog::sasl
