#include "common/net/kafka_security.h"

#include <gmock/gmock.h>

namespace edgelog::io {
namespace {

Result<KafkaSecurity> scram_with(const char* key, const char* value) {
  return read_kafka_security({{"security.protocol", "SASL_SSL"},
                              {"sasl.mechanisms", "SCRAM-SHA-512"},
                              {"sasl.username", "u"},
                              {"sasl.password", "p"},
                              {key, value}});
}

TEST(KafkaSecurityTest, SharesATableWithLibrdkafka) {
  const auto security = scram_with("linger.ms", "5");
  ASSERT_TRUE(security) << security.error().what;
  EXPECT_TRUE(security->tls.on);
  EXPECT_EQ(security->login.value().mechanism, "SCRAM-SHA-512");
  EXPECT_EQ(security->warnings.size(), 1U);
}

TEST(KafkaSecurityTest, NamesThePropertyThatCannotWork) {
  for (const auto& [key, value] : {std::pair("security.protocol", "tls"),
                                   {"sasl.mechanism", "GSSAPI"},
                                   {"sasl.username", ""},
                                   {"ssl.ca.location", "missing.pem"},
                                   {"ssl.certificate.location", "alone.pem"},
                                   {"ssl.crl.location", "a"},
                                   {"ssl.endpoint.identification.algorithm", "none"}})
    EXPECT_THAT(scram_with(key, value).error().what, ::testing::StartsWith(std::string("kafka.") + key));
  EXPECT_FALSE(scram_with("security.protocol", "plaintext")) << "the login would be skipped";
}

}  // namespace
}  // namespace edgelog::io
