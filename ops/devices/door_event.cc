#include "ops/devices/door_event.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/text/utf8.h"
#include "ops/devices/flags.h"

namespace edgelog::ops {
namespace {

struct DoorWords {
  std::string_view event, sentence;
};
// In the order of DoorEvent::Kind.
constexpr DoorWords door_words[] = {{"badge", ""},
                                    {"opened", "The door opened"},
                                    {"closed", "The door closed"},
                                    {"forced", "The door was forced open"},
                                    {"held_open", "The door was held open too long"},
                                    {"exit_button", "Somebody pressed the exit button"},
                                    {"doorbell", "Somebody rang the bell"},
                                    {"duress", "Somebody signalled duress"},
                                    {"", ""},
                                    {"tamper", "The device was tampered with"}};

std::string_view door_text(const json::Value& value) {
  constexpr std::size_t bytes_max = 200;
  if (value.kind != json::Kind::string && value.kind != json::Kind::number) return {};
  const std::string_view cut = value.text.substr(0, bytes_max);
  return cut.size() == value.text.size() ? cut : cut.substr(0, text::valid_utf8(cut));
}

std::string spaced_words(std::string_view identifier) {
  std::string words(identifier);
  std::ranges::replace(words, '_', ' ');
  return words;
}

std::string means_of_access(std::string_view method) {
  if (method.empty()) return "";
  if (method == "remote") return " remotely";
  if (method == "pin") return " with a PIN";
  if (method == "card_and_pin") return " with card and PIN";
  return method == "qr_code" ? " with a QR code" : " by " + spaced_words(method);
}

// A reader knows that it has released the lock, but not that anybody went through.
std::string access_sentence(const DoorEvent& event) {
  const std::string who = !event.person_name.empty() ? std::string(event.person_name)
                          : !event.person.empty()    ? fmt::format("Person {}", event.person)
                          : !event.card.empty()      ? fmt::format("The holder of card {}", event.card)
                                                     : "Somebody";
  const bool leaves = event.direction == "out";
  const std::string means = means_of_access(event.method);
  if (event.result == "granted") return fmt::format("{} was let {}{}", who, leaves ? "out" : "in", means);
  if (event.result == "denied") return fmt::format("{} was refused {}{}", who, leaves ? "exit" : "entry", means);
  return fmt::format("{} asked to {}{}, with an unknown result", who, leaves ? "leave" : "enter", means);
}

DoorEvent::Kind kind_of_door_word(std::string_view word) {
  if (word.empty()) return DoorEvent::Kind::none;
  const auto* const found = std::ranges::find(door_words, word, &DoorWords::event);
  return found == std::end(door_words) ? DoorEvent::Kind::other : static_cast<DoorEvent::Kind>(found - door_words);
}

}  // namespace

std::string_view DoorEvent::name() const {
  return kind >= Kind::other ? word : door_words[static_cast<std::size_t>(kind)].event;
}

std::string DoorEvent::sentence() const {
  if (kind == Kind::badge) return access_sentence(*this);
  if (kind < Kind::other) return std::string(door_words[static_cast<std::size_t>(kind)].sentence);
  if (word == "locked" || word == "unlocked") return fmt::format("The door was {}", word);
  return fmt::format("The device reported “{}”", spaced_words(word));
}

DoorEvent read_door_event(std::span<const json::Field> fields) {
  using Kind = DoorEvent::Kind;
  const auto value = [fields](std::string_view name) {
    for (std::size_t i = fields.size(); i-- > 0;)
      if (fields[i].name == name) return fields[i].value;
    return json::Value{};
  };
  DoorEvent event{.word = door_text(value("event"))};
  event.kind = kind_of_door_word(event.word);
  if (event.kind == Kind::opened || event.kind == Kind::closed)
    event.open = event.kind == Kind::opened;
  else if (const Meaning open = meaning_of(value("open")); open == Meaning::on || open == Meaning::off)
    event.open = open == Meaning::on;
  if (event.kind >= Kind::other) {
    for (const std::string_view name : {"action", "state"})
      if (event.word.empty()) event.word = door_text(value(name));
    event.kind = value("duress").raw == "true"   ? Kind::duress
                 : value("tamper").raw == "true" ? Kind::tamper
                 : event.open.has_value()        ? Kind::contact
                 : event.word.empty()            ? Kind::none
                                                 : Kind::other;
  }
  event.result = door_text(value("result"));
  event.method = door_text(value("method"));
  event.direction = door_text(value("direction"));
  event.person = door_text(value("person"));
  event.person_name = door_text(value("person_name"));
  event.card = door_text(value("card"));
  // Another maker's `name` may be a person's.
  if (const std::string_view name = door_text(value("name")); !name.empty())
    if (value("extra").raw.find(R"("event_object_id")") != std::string_view::npos) event.door_name = name;
  return event;
}

std::string_view door_key_of(std::string_view key) {
  const std::size_t last = key.rfind('/');
  const bool is_part = key.ends_with("/access") || key.ends_with("/button") || key.ends_with("/alarm");
  return is_part && last != key.find('/') ? key.substr(0, last) : key;
}

}  // namespace edgelog::ops
