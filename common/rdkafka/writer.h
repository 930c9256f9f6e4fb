#pragma once
// An idempotent producer with acks=all. One thread.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/rdkafka/client.h"
#include "common/rdkafka/log.h"

namespace edgelog::rdkafka {

struct Outgoing {
  std::optional<std::string_view> key, value;  // no value is a tombstone
  std::int32_t partition = -1;                 // -1: by the key, as Java's clients choose it
  std::int64_t at_ms = 0;                      // 0: now
  const Record* copied = nullptr;              // whose headers come first
};

class KafkaWriter : public LogWriter {
 public:
  // `fixed` beats all other properties. After a fatal error the next send() opens a new producer, unless `fixed` has a
  // transactional.id or enable.gapless.guarantee: then the caller has to start over.
  static Result<std::unique_ptr<KafkaWriter>> open(const KafkaSettings& settings, const KafkaProperties& fixed = {});
  ~KafkaWriter() override;

  Status send(const std::string& topic, std::optional<std::string_view> key, std::optional<std::string_view> value,
              const std::vector<Header>& headers, const Record* copied) override;
  Status send(const std::string& topic, const Outgoing& record, const std::vector<Header>& headers);
  Status flush() override;
  std::vector<std::size_t> undelivered() const override { return undelivered_; }
  Status ensure_topic(const std::string& topic, bool compacted) override;
  // Finds the leaders of an existing topic. Otherwise its first record waits up to a second for librdkafka's own scan.
  void look_up(const std::string& topic);
  // For transactions and admin calls. Valid until the next send().
  rd_kafka_t* handle() const { return client_.get(); }

 private:
  KafkaWriter(KafkaSettings settings, KafkaProperties fixed)
      : settings_(std::move(settings)), fixed_(std::move(fixed)) {}
  Status start();
  Status replace_if_broken();
  std::string cause();
  static void on_error(rd_kafka_t*, int error, const char* reason, void* opaque);
  // What is queued fails, and reports it before the next record is sent.
  void drop();
  // Code::invalid where the topic's retention would remove rows that the table still has.
  Status check_retention(const std::string& topic);
  static void on_delivery(rd_kafka_t*, const rd_kafka_message_t* message, void* opaque);

  KafkaSettings settings_;
  KafkaProperties fixed_;
  std::size_t sent_ = 0;                            // since the last flush
  std::vector<std::size_t> failing_, undelivered_;  // since the last flush, and before it
  std::string problem_;
  std::string failure_;     // the first one since the last flush
  bool too_large_ = false;  // that one was a record over the broker's limit
  KafkaClient client_;
  Owned<rd_kafka_topic_t> last_topic_;  // saves finding it by name for each record
};

}  // namespace edgelog::rdkafka
