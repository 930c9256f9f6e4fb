#include "common/rdkafka/writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "common/base/log.h"
#include "common/rdkafka/made_record.h"
#include "common/rdkafka/remedy.h"
#include "common/rdkafka/topics.h"

namespace edgelog::rdkafka {
namespace {

constexpr int delivery_ms = 30'000, look_up_ms = 1'000;

rd_kafka_headers_t* make_headers(const Record* copied, const std::vector<Header>& headers) {
  rd_kafka_headers_t* theirs = nullptr;
  const bool copies = copied != nullptr && copied->owner && MadeRecord::of(*copied) == nullptr &&
                      !rd_kafka_message_headers(static_cast<const rd_kafka_message_t*>(copied->owner.get()), &theirs);
  rd_kafka_headers_t* all = copies ? rd_kafka_headers_copy(theirs) : rd_kafka_headers_new(headers.size());
  for (const auto& [name, text] : headers)
    rd_kafka_header_add(all, name.c_str(), static_cast<ssize_t>(name.size()), text.data(),
                        static_cast<ssize_t>(text.size()));
  return all;
}

}  // namespace

Result<std::unique_ptr<KafkaWriter>> KafkaWriter::open(const KafkaSettings& settings, const KafkaProperties& fixed) {
  KafkaProperties all{{"enable.idempotence", "true"}, {"message.timeout.ms", std::to_string(delivery_ms)}};
  all.insert(all.end(), fixed.begin(), fixed.end());
  std::unique_ptr<KafkaWriter> writer(new KafkaWriter(settings, std::move(all)));
  TRY(writer->start());
  return writer;
}

Status KafkaWriter::start() {
  auto client = TAKE(make_client(RD_KAFKA_PRODUCER, settings_,
                                 {{"linger.ms", "5"},
                                  {"partitioner", "murmur2_random"},  // as Java's clients
                                  {"compression.codec", "lz4"},
                                  {"message.max.bytes", "10000000"},  // the broker decides
                                  {"queue.buffering.max.kbytes", "16384"}},
                                 fixed_, {this, on_error, nullptr, on_delivery}));
  last_topic_.reset();
  client_ = std::move(client);
  return Ok{};
}

KafkaWriter::~KafkaWriter() {
  if (client_) rd_kafka_purge(client_.get(), RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
}

void KafkaWriter::on_error(rd_kafka_t*, int error, const char* reason, void* opaque) {
  note_error(error, reason, static_cast<KafkaWriter*>(opaque)->problem_);
}

// Why requests time out, such as a refused login, in parentheses.
std::string KafkaWriter::cause() {
  rd_kafka_poll(client_.get(), 0);
  return problem_.empty() ? "" : fmt::format(" ({})", problem_);
}

void KafkaWriter::on_delivery(rd_kafka_t*, const rd_kafka_message_t* message, void* opaque) {
  auto& self = *static_cast<KafkaWriter*>(opaque);
  if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) return self.problem_.clear();
  self.failing_.push_back(reinterpret_cast<std::size_t>(message->_private));
  if (!self.failure_.empty()) return;
  self.failure_ = fmt::format("write to topic {}: {}", rd_kafka_topic_name(message->rkt), error_text(message->err));
  self.too_large_ =
      message->err == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE || message->err == RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE;
}

void KafkaWriter::drop() {
  rd_kafka_purge(client_.get(), RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
  rd_kafka_flush(client_.get(), 1'000);
}

Status KafkaWriter::send(const std::string& topic, std::optional<std::string_view> key,
                         std::optional<std::string_view> value, const std::vector<Header>& headers,
                         const Record* copied) {
  return send(topic, Outgoing{.key = key, .value = value, .copied = copied}, headers);
}

// An idempotent producer never recovers from a fatal error. flush() fails if the old one had records left.
Status KafkaWriter::replace_if_broken() {
  if (rd_kafka_fatal_error(client_.get(), nullptr, 0) == RD_KAFKA_RESP_ERR_NO_ERROR) return Ok{};
  std::array<char, 256> fatal{};
  rd_kafka_fatal_error(client_.get(), fatal.data(), fatal.size());
  for (const auto& property : fixed_)
    if (property.first == "transactional.id" || property.first == "enable.gapless.guarantee")
      return Error{Code::closed, fmt::format("kafka: {}", with_remedy(fatal.data()))};
  LOG(warning, "kafka: {}; opening another producer", fatal.data());
  drop();
  return start();
}

Status KafkaWriter::send(const std::string& topic, const Outgoing& record, const std::vector<Header>& headers) {
  TRY(replace_if_broken());
  rd_kafka_headers_t* all = record.copied || !headers.empty() ? make_headers(record.copied, headers) : nullptr;
  std::array<rd_kafka_vu_t, 8> parts{};
  if (!last_topic_ || topic != rd_kafka_topic_name(last_topic_.get()))
    last_topic_.reset(rd_kafka_topic_new(client_.get(), topic.c_str(), nullptr));
  parts[0].vtype = last_topic_ ? RD_KAFKA_VTYPE_RKT : RD_KAFKA_VTYPE_TOPIC;
  if (last_topic_)
    parts[0].u.rkt = last_topic_.get();
  else
    parts[0].u.cstr = topic.c_str();  // librdkafka says what is wrong with the name
  parts[1].vtype = RD_KAFKA_VTYPE_MSGFLAGS;
  parts[1].u.i = RD_KAFKA_MSG_F_COPY;
  parts[2].vtype = RD_KAFKA_VTYPE_KEY;
  parts[3].vtype = RD_KAFKA_VTYPE_VALUE;
  parts[4].vtype = RD_KAFKA_VTYPE_HEADERS;
  parts[4].u.headers = all;
  parts[5].vtype = RD_KAFKA_VTYPE_PARTITION;
  parts[5].u.i32 = record.partition;
  parts[6].vtype = RD_KAFKA_VTYPE_TIMESTAMP;
  parts[6].u.i64 = record.at_ms;
  parts[7].vtype = RD_KAFKA_VTYPE_OPAQUE;
  parts[7].u.ptr = reinterpret_cast<void*>(sent_);  // NOLINT(performance-no-int-to-ptr): a number, never dereferenced
  const auto refer = [](rd_kafka_vu_t& part, const std::optional<std::string_view>& text) {
    // A null pointer is a tombstone; an empty text is not.
    if (text) part.u.mem = {const_cast<char*>(text->empty() ? "" : text->data()), text->size()};
  };
  refer(parts[2], record.key);
  refer(parts[3], record.value);
  for (int tries = 0;; ++tries) {
    const std::unique_ptr<rd_kafka_error_t, Release> refusal(
        rd_kafka_produceva(client_.get(), parts.data(), parts.size()));
    const auto error = refusal ? rd_kafka_error_code(refusal.get()) : RD_KAFKA_RESP_ERR_NO_ERROR;
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR) break;  // the headers belong to the message now
    if (error != RD_KAFKA_RESP_ERR__QUEUE_FULL || tries * 100 > delivery_ms) {
      if (all != nullptr) rd_kafka_headers_destroy(all);
      return Error{error == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE ? Code::full : Code::io,
                   fmt::format("write to topic {}: {}", topic, error_text(error))};
    }
    rd_kafka_poll(client_.get(), 100);
  }
  if (sent_++ % 256 == 0) rd_kafka_poll(client_.get(), 0);  // frees what was delivered
  return Ok{};
}

Status KafkaWriter::flush() {
  const auto error = rd_kafka_flush(client_.get(), delivery_ms + 5'000);
  if (error && failure_.empty()) failure_ = fmt::format("write to the log: {}", error_text(error));
  if (!failure_.empty()) drop();
  sent_ = 0;
  undelivered_ = std::exchange(failing_, {});
  if (failure_.empty()) return Ok{};
  if (!too_large_) failure_ += cause();
  return Error{std::exchange(too_large_, false) ? Code::full : Code::io, std::exchange(failure_, {})};
}

Status KafkaWriter::ensure_topic(const std::string& topic, bool compacted) {
  KafkaProperties wanted;
  if (compacted) wanted = {{"cleanup.policy", "compact"}, {compaction_lag_name, compaction_lag_ms}};
  const auto created = create_topic(client_.get(), topic, 1, wanted, settings_.request_ms);
  if (!created) return Error{created.error().code, created.error().what + cause()};
  return compacted && !*created ? check_retention(topic) : Ok{};
}

void KafkaWriter::look_up(const std::string& topic) {
  const Owned<rd_kafka_topic_t> named(rd_kafka_topic_new(client_.get(), topic.c_str(), nullptr));
  const rd_kafka_metadata_t* metadata = nullptr;
  if (named && !rd_kafka_metadata(client_.get(), 0, named.get(), &metadata, look_up_ms))
    rd_kafka_metadata_destroy(metadata);
}

Status KafkaWriter::check_retention(const std::string& topic) {
  auto found = TAKE(topic_settings(client_.get(), topic, settings_.request_ms));
  // A user who may not read the settings has none here, and is trusted.
  const std::string& policy = found["cleanup.policy"];
  if (policy.find("delete") == std::string::npos) return Ok{};
  return Error{Code::invalid, fmt::format("topic {} has cleanup.policy={}, which removes rows that the table still "
                                          "has: set it to compact, or name another topic",
                                          topic, policy)};
}

}  // namespace edgelog::rdkafka
