#pragma once
// Writes a source's records in order, and sets aside those that the log refuses. It sends one batch per partition and
// waits for the answer, so that no record overtakes a refused one. One thread.
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "connect/port/log.h"
#include "connect/port/report.h"

namespace edgelog::connect {

class Outbox {
 public:
  struct Letter {
    std::optional<std::string> key, value;
    std::string position;     // may be empty
    std::string reason = {};  // if not empty, it goes to the dead-letter topic
  };
  // What the writer needs to keep our batches whole.
  static std::vector<std::pair<std::string, std::string>> writer_properties();

  Outbox(std::string name, std::string topic, LogWriter& writer, Report& report)
      : name_(std::move(name)), topic_(std::move(topic)), writer_(writer), report_(report) {}

  Status add(Letter letter);
  // Ok once every letter is in the topic or set aside.
  Status flush();
  // Of the last record that the topic took; empty before the first.
  const std::string& position() const { return position_; }

  // Called for a record that the log refuses, before a later one is sent.
  std::function<Status(const Letter&)> refused = [](const Letter&) -> Status { return Ok{}; };

 private:
  Status send(const Letter& letter);
  Status deliver(std::span<Letter> letters);
  Status deliver_smaller(Letter& letter, const std::string& refusal);

  std::string name_, topic_, position_;
  LogWriter& writer_;
  Report& report_;
  std::vector<Letter> letters_, dead_;
  std::size_t bytes_ = 0;
  bool dead_topic_made_ = false;
};

}  // namespace edgelog::connect
