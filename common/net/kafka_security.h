#pragma once
// What our own Kafka client understands of the [kafka] table: TLS and the login, under librdkafka's names.
#include <optional>
#include <string>
#include <vector>

#include "common/net/tls_context.h"
#include "common/sasl/client.h"

namespace edgelog::io {

struct KafkaSecurity {
  TlsOptions tls;
  std::optional<sasl::Credentials> login;
  std::vector<std::string> warnings;
};

// Refuses security properties that would have no effect. Others cause a warning, since programs may share one table.
// Of two properties with one name, the later counts.
Result<KafkaSecurity> read_kafka_security(const std::vector<std::pair<std::string, std::string>>& properties);

}  // namespace edgelog::io
