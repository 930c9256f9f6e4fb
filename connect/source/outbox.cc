#include "connect/source/outbox.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/log.h"

namespace edgelog::connect {
namespace {

constexpr std::size_t outbox_bytes = 900'000;  // below Kafka's default max.message.bytes
constexpr std::size_t letter_overhead = 200, shown_bytes = 200;

std::size_t size_of(const std::optional<std::string>& text) { return text ? text->size() : 0; }

}  // namespace

std::vector<std::pair<std::string, std::string>> Outbox::writer_properties() {
  return {{"linger.ms", "20000"},
          {"batch.size", "2000000"},
          {"batch.num.messages", "100000"},
          {"message.max.bytes", "100000000"},
          {"queue.buffering.max.kbytes", "131072"},
          {"queue.buffering.max.messages", "100000"}};
}

Status Outbox::add(Letter letter) {
  const std::size_t size = size_of(letter.key) + size_of(letter.value) + letter.reason.size() + letter_overhead;
  if (bytes_ + size > outbox_bytes) TRY(flush());
  bytes_ += size;
  (letter.reason.empty() ? letters_ : dead_).push_back(std::move(letter));
  return Ok{};
}

// Dead letters go first: after a kill, the source continues behind the topic's last record.
Status Outbox::flush() {
  auto dead = std::exchange(dead_, {});
  auto letters = std::exchange(letters_, {});
  bytes_ = 0;
  TRY(deliver(dead));
  return deliver(letters);
}

Status Outbox::send(const Letter& letter) {
  std::vector<Header> headers{{source_header, name_}};
  if (!letter.position.empty()) headers.emplace_back(position_header, letter.position);
  if (letter.reason.empty()) return writer_.send(topic_, letter.key, letter.value, headers);
  if (!dead_topic_made_) TRY(writer_.ensure_topic(dead_letter_topic, false));
  dead_topic_made_ = true;
  headers.insert(headers.end(), {{"__connect.errors.topic", topic_},
                                 {"__connect.errors.connector.name", name_},
                                 {"__connect.errors.task.id", "0"},
                                 {"__connect.errors.stage", "TASK_POLL"},
                                 {"__connect.errors.exception.message", letter.reason.substr(0, 2'000)}});
  return writer_.send(dead_letter_topic, letter.key, letter.value, headers);
}

// Halves what the log refuses as too large until the record is alone.
Status Outbox::deliver(std::span<Letter> letters) {
  if (letters.empty()) return Ok{};
  Status sent = Ok{};
  for (std::size_t i = 0; i < letters.size() && sent; ++i) sent = send(letters[i]);
  const Status flushed = writer_.flush();
  const Status& status = sent ? flushed : sent;
  const Letter& first = letters.front();
  Counter& counter = first.reason.empty() ? report_.records : report_.dead_letters;
  if (status) {
    counter.add(letters.size());
    if (first.reason.empty()) position_ = letters.back().position;
    if (!first.reason.empty())
      LOG(warning, "{}: key {}: {}; set aside in {} with {} more", name_,
          first.key.value_or("NULL").substr(0, shown_bytes), first.reason, dead_letter_topic, letters.size() - 1);
    return Ok{};
  }
  if (status.error().code != Code::full) return status;
  if (letters.size() == 1) return deliver_smaller(letters.front(), status.error().what);
  TRY(sent);
  auto undelivered = writer_.undelivered();
  std::sort(undelivered.begin(), undelivered.end());
  std::vector<Letter> again;
  for (const std::size_t i : undelivered) again.push_back(std::move(letters[i]));
  counter.add(letters.size() - again.size());
  TRY(deliver(std::span(again).first(again.size() / 2)));
  return deliver(std::span(again).subspan(again.size() / 2));
}

// A record becomes a dead letter; a dead letter loses its value, then the end of its key.
Status Outbox::deliver_smaller(Letter& letter, const std::string& refusal) {
  if (letter.reason.empty()) {
    TRY(refused(letter));
    letter.reason = fmt::format("{}: the row has {} bytes; raise the topic's max.message.bytes and restart the source",
                                refusal, size_of(letter.value));
  } else if (letter.value) {
    letter.value.reset();
    letter.reason += "; this dead letter has only the key";
  } else if (size_of(letter.key) > shown_bytes) {
    letter.key->resize(shown_bytes);
  } else {
    return Error{Code::io, refusal};
  }
  return deliver({&letter, 1});
}

}  // namespace edgelog::connect
