#include "lake/catalog/reads.h"

#include <fmt/core.h>

namespace edgelog::catalog {

Reads::Reads(rdkafka::KafkaSettings kafka)
    : kafka_(std::move(kafka)),
      recorder_("catalog", [this](const std::vector<std::string>& records) { return send(records); }) {}

void Reads::note(const http::Request& request, const std::string& token_name, const TableName& table,
                 const char* what) {
  recorder_.record_soon({.user = token_name,
                         .address = request.peer,
                         .action = "read",
                         .topic = table.space == topics_space ? table.name : "",
                         .detail = fmt::format("{} {}.{}", what, table.space, table.name)});
}

// Writing must not create the topic, because that would enable the trail.
Status Reads::send(const std::vector<std::string>& records) {
  if (!writer_) {
    auto opened = TAKE(
        rdkafka::KafkaWriter::open(kafka_, {{"allow.auto.create.topics", "false"}, {"message.timeout.ms", "5000"}}));
    writer_ = std::move(opened);
  }
  rdkafka::Owned<rd_kafka_topic_t> topic(rd_kafka_topic_new(writer_->handle(), audit::topic, nullptr));
  const rd_kafka_metadata_t* metadata = nullptr;
  const rd_kafka_resp_err_t failure = rd_kafka_metadata(writer_->handle(), 0, topic.get(), &metadata, 3000);
  topic.reset();  // KafkaWriter::send() may replace the client.
  if (failure) return Error{Code::timeout, rd_kafka_err2str(failure)};
  const rdkafka::Owned<const rd_kafka_metadata_t> owner(metadata);
  const rd_kafka_resp_err_t refusal =
      metadata->topic_cnt > 0 ? metadata->topics[0].err : RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
  if (refusal == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART) return Ok{};  // There is no trail.
  if (refusal)
    return Error{Code::io,
                 fmt::format("{}; `sudo edgelog audit --enable` lets the lake write it", rd_kafka_err2str(refusal))};
  for (const std::string& record : records) TRY(writer_->send(audit::topic, {.value = record, .partition = 0}, {}));
  return writer_->flush();
}

}  // namespace edgelog::catalog
