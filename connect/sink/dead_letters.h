#pragma once
// Records that cannot be written go to a topic of their own, with their bytes and Kafka Connect's headers, so that
// tools for its dead letters work. A kill between the dead letter and the database's commit repeats it. One thread.
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connect/port/log.h"

namespace edgelog::connect {

class DeadLetters {
 public:
  DeadLetters(LogWriter& writer, std::string connector) : writer_(writer), connector_(std::move(connector)) {}

  Status add(const Record& record, const Place& place, const std::string& stage, const std::string& reason) {
    if (!made_) {
      TRY(writer_.ensure_topic(dead_letter_topic, false));
      made_ = true;
    }
    std::vector<Header> headers{{"__connect.errors.topic", place.topic},
                                {"__connect.errors.partition", std::to_string(place.partition)},
                                {"__connect.errors.offset", std::to_string(record.offset)},
                                {"__connect.errors.connector.name", connector_},
                                {"__connect.errors.task.id", "0"},
                                {"__connect.errors.stage", stage},
                                {"__connect.errors.exception.message", reason.substr(0, text_max)}};
    const auto status = send(record.key, record.value, headers, &record);
    if (status || status.error().code != Code::full) return status;
    headers.back().second += "; the record is too large for a dead letter, which has only its place and key";
    return send(record.key ? std::optional(record.key->substr(0, text_max)) : std::nullopt, std::nullopt, headers,
                nullptr);
  }

 private:
  static constexpr std::size_t text_max = 2'000;  // a database's error can quote a whole value

  Status send(std::optional<std::string_view> key, std::optional<std::string_view> value,
              const std::vector<Header>& headers, const Record* copied) {
    TRY(writer_.send(dead_letter_topic, key, value, headers, copied));
    return writer_.flush();
  }

  LogWriter& writer_;
  std::string connector_;
  bool made_ = false;
};

}  // namespace edgelog::connect
