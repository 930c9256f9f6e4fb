#pragma once
// Records in the audit trail who reads which table. The catalog never waits for the log: while the trail cannot be
// written, entries wait in memory. Any thread.
#include <memory>

#include "common/audit/recorder.h"
#include "common/http/message.h"
#include "common/rdkafka/writer.h"
#include "lake/catalog/tokens.h"

namespace edgelog::catalog {

class Reads {
 public:
  explicit Reads(rdkafka::KafkaSettings kafka);

  // `what` is a verb, such as "opens".
  void note(const http::Request& request, const std::string& token_name, const TableName& table, const char* what);

 private:
  Status send(const std::vector<std::string>& records);

  const rdkafka::KafkaSettings kafka_;
  std::unique_ptr<rdkafka::KafkaWriter> writer_;  // The recorder's thread opens it for the first entry.
  audit::Recorder recorder_;
};

}  // namespace edgelog::catalog
