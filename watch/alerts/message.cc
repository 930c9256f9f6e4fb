#include "watch/alerts/message.h"

#include <fmt/core.h>

#include "common/text/personal.h"
#include "common/text/secrets.h"
#include "common/text/strings.h"
#include "ops/devices/flags.h"
#include "ops/model/object.h"

namespace edgelog::ops::watch {
namespace {

// Nested values are the device's own, and may hold a name under any field. So may any text of a query's result, such as
// a number plate or a tenant.
bool may_name_a_person(const json::Field& field, const Notice& alarm) {
  if (text::is_personal_name(field.name) || field.value.kind == json::Kind::nested) return true;
  const auto spares_numbers = [](const auto& header) {
    return header.first == text::personal_header && header.second == text::personal_texts;
  };
  if (field.value.kind == json::Kind::string) return alarm.alarm.from_query || alarm.alarm.personal;
  return alarm.alarm.personal && field.value.kind == json::Kind::number &&
         std::ranges::none_of(alarm.event->headers, spares_numbers);
}

// A device may send anything beside its alarm, such as the code that was typed, so only known fields pass: the event
// model's alarms and what qualifies them, readings, and the field of the alarm's rule, with which its title begins.
bool explains_alarm(const json::Field& field, const Notice& alarm) {
  constexpr std::string_view circumstances[] = {"event",  "open",        "locked",    "occupied",
                                                "result", "method",      "test",      "direction",
                                                "online", "age_unknown", "momentary", "battery_low"};
  constexpr std::string_view units[] = {"_c",  "_percent", "_hpa", "_ppm", "_lux", "_w",
                                        "_wh", "_v",       "_a",   "_hz",  "_m3",  "_m3h"};
  const std::string_view name = field.name;
  const auto is_its_unit = [&](std::string_view unit) { return name.ends_with(unit); };
  return alarm_name_of(name).kind != nullptr || std::ranges::count(circumstances, name) > 0 ||
         (field.value.kind == json::Kind::number && std::ranges::any_of(units, is_its_unit)) ||
         alarm.subject.starts_with(std::string(name) + ' ');
}

// The author of a query has chosen its numbers.
bool may_tell(const json::Field& field, const Notice& alarm, bool personal) {
  if (text::is_common_secret(field.name) && !text::is_gpio_pin(field.name, field.value.raw)) return false;
  return personal || (!may_name_a_person(field, alarm) && (alarm.alarm.from_query || explains_alarm(field, alarm)));
}

}  // namespace

void Message::end_lead(std::string_view words) {
  lead_bytes = body.size();
  link_words = words;
  body += '\n';
}

std::optional<AlertClass> Message::alert_class() const {
  std::optional<AlertClass> highest;
  const auto raise_to = [&](AlertClass one) { highest = std::max(highest.value_or(one), one); };
  for (const auto* notices : {&news.opened, &news.missed, &news.reminded})
    for (const Notice& notice : *notices)
      raise_to(part_of(notice) == Part::dangers ? AlertClass::danger
                                                : std::min(notice.alert_class(), AlertClass::today));
  for (const Series& series : news.repeated) raise_to(series.newest.alert_class());
  return highest;
}

AlarmDetails details_of(const Notice& alarm, bool personal) {
  constexpr std::size_t values_max = 24, value_bytes_max = 1024;
  if (!alarm.event) return {};
  AlarmDetails details;
  // Even a key that begins with a site may end with a person.
  if (personal || !alarm.alarm.personal) details.key = alarm.event->key.value_or("");
  json::Reader reader;
  const std::string_view value = alarm.event->value ? std::string_view(*alarm.event->value) : "";
  const Object told = Object::parse(reader, value);
  for (const json::Field& field : told.fields()) {
    const bool bookkeeping =
        alarm.alarm.from_query && (field.name == "alarm" || field.name == "window_start_ms" || field.name == "final");
    if (bookkeeping || field.value.raw.size() > value_bytes_max || details.values.size() == values_max) continue;
    if (may_tell(field, alarm, personal)) details.values.emplace_back(field.name, field.value.raw);
  }
  return details;
}

std::string values_text(const AlarmDetails& details) {
  std::string text;
  for (const auto& [name, value] : details.values) text += fmt::format("{}{}={}", text.empty() ? "" : " ", name, value);
  return text;
}

std::string link_to(const Notice& notice, const Sender& sender) {
  if (sender.console_url.empty()) return "";
  // An open alarm leads to its building's page, which has the buttons.
  const bool to_building = notice.is_alarm() && notice.open && !notice.site.empty();
  std::string link = sender.console_url + (to_building           ? "/#/sites/"
                                           : notice.site.empty() ? "/#/alerts"
                                                                 : "/#/alerts?site=");
  for (const char c : notice.site)
    link += std::isalnum(c & 0xff) != 0 || c == '-' || c == '.' ? std::string(1, c) : fmt::format("%{:02X}", c & 0xff);
  return link;
}

std::string without_links(std::string_view text) {
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool scheme = text.substr(i).starts_with("://");
    const bool web_host = text[i] == '.' && i >= 3 && text::lower_case(text.substr(i - 3, 3)) == "www";
    plain += scheme ? "[:]" : web_host ? "[.]" : text.substr(i, 1);
  }
  return plain;
}

Message brief_message(Message message) {
  message.brief = true;
  message.id += "-brief";  // A receiver may remember its answer to the id.
  message.body = without_links(message.title) + '\n';
  message.lead_bytes = 0;
  return message;
}

Message test_message(const Sender& sender) {
  return {fmt::format("test-{}", sender.now_ms),
          "test",
          sender,
          "Test message",
          "`edgelog alert test` sent this message. Alerts will arrive the same way.\n",
          sender.console_url.empty() ? "" : sender.console_url + "/"};
}

}  // namespace edgelog::ops::watch
