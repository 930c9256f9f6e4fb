#include "cli/replay/letters.h"

#include <fmt/core.h>

#include "common/text/event_columns.h"
#include "common/text/uncertain_time.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/scan.h"
#include "ops/model/building.h"
#include "ops/model/format.h"
#include "ops/model/losses.h"
#include "ops/model/object.h"

namespace edgelog::ops::replaying {
namespace {

bool is_selected(const Selection& selection, const Letter& letter) {
  using Kind = ReplayReader::Kind;
  if (letter.place.time_ms < selection.from_ms || letter.place.time_ms >= selection.to_ms) return false;
  if (!selection.site.empty() && !is_key_of(selection.site, letter.key)) return false;
  if (!selection.query.empty()) return letter.subject.reader == ReplayReader{Kind::query, selection.query};
  if (!selection.sink.empty()) return letter.subject.reader == ReplayReader{Kind::sink, selection.sink};
  if (!letter.is_of_mapping()) return !selection.only_mappings;
  return selection.input.empty() || letter.input == selection.input;
}

Status read_letters_of(Cluster& cluster, const std::string& topic, const Selection& selection,
                       const TakeLetters& take) {
  auto ranges = TAKE(ranges_since(cluster, topic, selection.from_ms));
  std::vector<Letter> letters;
  json::Reader json;
  const Reader::Visit visit = [&](const EventView& record) {
    if (Letter letter = letter_in(topic, record, json); is_selected(selection, letter))
      letters.push_back(std::move(letter));
    return letters.size() < replay_places_max;
  };
  Reader reader(cluster);
  for (Range& range : ranges)
    while (range.size() > 0) {
      show_progress(fmt::format("Reading partition {} of {}: {} left", range.partition.value(), topic,
                                plural(range.size(), "dead letter")));
      TRY(reader.read_retrying(topic, range, visit));
      TRY(take(std::exchange(letters, {})));
    }
  return Ok{};
}

}  // namespace

Letter letter_in(std::string_view letters_topic, const EventView& record, json::Reader& json) {
  Letter letter{subject_of_letter(letters_topic, record, json),
                {record.partition.value(), record.offset, record.time_ms},
                std::string(record.key()),
                std::string(record.value())};
  if (letter.subject.reader.kind == ReplayReader::Kind::sink) return letter;
  const Object told = Object::parse(json, record.value());
  if (!letter.is_of_mapping()) {
    letter.key = told.text("key", json::Object::no_limit);
    letter.value = told.text("value", json::Object::no_limit);
    return letter;
  }
  letter.agent = told.text("agent");
  letter.input = told.text("input");
  letter.producer = record.producer;
  const text::TimeHeaders times{.taken = record.header(text::TimeHeaders::taken_name)};
  letter.arrival_ms = text::event_times(record.time_ms, times).arrival_time.value_or(0);
  letter.is_time_uncertain = text::is_time_uncertain(!record.header(text::uncertain_header).empty(), times);
  return letter;
}

Result<bool> read_ledger(Cluster& cluster, ReplayLedger& ledger) {
  Result<bool> has_news = false;
  const auto read = [&]() -> Status {
    TRY(cluster.refresh());
    has_news = ledger.read_on();
    return has_news ? Status(Ok{}) : has_news.error();
  };
  TRY(cluster.retrying(read));
  return has_news;
}

Status read_letters(Cluster& cluster, const Selection& selection, const TakeLetters& take) {
  std::vector<std::string> topics;
  for (const Topic& topic : cluster.topics())
    if (is_dead_letter_topic(topic.name)) topics.push_back(topic.name);
  for (const std::string& topic : topics) TRY(read_letters_of(cluster, topic, selection, take));
  return Ok{};
}

}  // namespace edgelog::ops::replaying
