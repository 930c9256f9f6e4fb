#pragma once
// Adds what to do to librdkafka's messages about TLS, logins and rights.
#include <librdkafka/rdkafka.h>

#include <string>

namespace edgelog::rdkafka {

// Any other message is returned as it is.
std::string with_remedy(std::string message);
inline std::string error_text(rd_kafka_resp_err_t error) { return with_remedy(rd_kafka_err2str(error)); }

// librdkafka blames the CA for every certificate that it rejects. This lets with_remedy() tell the real cause.
void watch_certificates(rd_kafka_conf_t* conf);

}  // namespace edgelog::rdkafka
