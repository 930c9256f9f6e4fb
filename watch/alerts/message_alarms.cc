// The message about alarms. It is read at night, on a phone, by somebody who knows the building and not its keys. So it
// begins with what happened, where, and what to do. Keys, labels, readings and commands come last.
#include <fmt/core.h>

#include "ops/devices/own_name.h"
#include "ops/model/format.h"
#include "watch/alerts/wording.h"

namespace edgelog::ops::watch {
namespace {

// The given name and room. Empty if it has none, or if the reader may not know the device.
std::string device_name_of(const Notice& alarm, const Message& message) {
  if (details_of(alarm, message.personal).key.empty()) return "";
  return shortened(alarm.device.empty() && message.personal ? own_name_in(*alarm.event) : alarm.device, 120);
}

// For a subject, whose form mail filters rely on: "Smoke at Detector, Kitchen (ams/0x15) in Sports hall".
std::string alarm_name(const Notice& alarm, const Message& message) {
  const std::string key = shortened(details_of(alarm, message.personal).key, 120);
  const std::string device = device_name_of(alarm, message);
  const std::string building = message.for_people ? building_label(alarm, "name") : "";
  std::string where = device.empty() ? key : fmt::format("{} ({})", device, key);
  if (key.empty())
    where = shortened(alarm.site, 120) + building_suffix(alarm, message);
  else if (!building.empty())
    where += " in " + building;
  return inert_text(alarm.subject + (where.empty() ? "" : " at " + where));
}

// "temperature_c above -15" as "Temperature above -15 °C", if the field is one of the event model's readings.
std::string plain_title(const std::string& title) {
  constexpr std::array<std::string_view, 3> readings[] = {{"temperature_c", "Temperature", "°C"},
                                                          {"setpoint_c", "Setpoint", "°C"},
                                                          {"humidity_percent", "Humidity", "%"},
                                                          {"co2_ppm", "CO₂", "ppm"},
                                                          {"power_w", "Power", "W"},
                                                          {"pressure_hpa", "Pressure", "hPa"},
                                                          {"battery_percent", "Battery", "%"},
                                                          {"voltage_v", "Voltage", "V"},
                                                          {"current_a", "Current", "A"}};
  for (const auto& [field, name, unit] : readings)
    if (title.starts_with(fmt::format("{} above ", field)) || title.starts_with(fmt::format("{} below ", field)))
      return fmt::format("{}{} {}", name, title.substr(field.size()), unit);
  return title;
}

// For the text: "Smoke at Detector, Kitchen in Sports hall". A key stands only for what nobody has named.
std::string plain_alarm_name(const Notice& alarm, const Message& message) {
  const std::string key = details_of(alarm, message.personal).key, building = building_of(alarm);
  std::string where = device_name_of(alarm, message);
  if (where.empty() && building != alarm.site && key.starts_with(alarm.site + '/'))
    where = shortened(key.substr(alarm.site.size() + 1), 120);
  if (where.empty())
    where = key.empty() || (key == alarm.site) ? building : shortened(key, 120);
  else if (!building.empty())
    where += " in " + building;
  const std::string title = message.for_people ? plain_title(alarm.subject) : alarm.subject;
  return inert_text(title + (where.empty() ? "" : " at " + where));
}

// Nothing may hide smoke, so it comes before the doors in a long message.
int rank_of(const Notice& alarm) { return alarm.is_urgent() ? alarm_rank(alarm.subject) : INT32_MAX; }

std::string kind_and_site(const Notice& alarm, const Message& message) {
  return alarm.subject + (alarm.site.empty() ? "" : " at " + alarm.site + building_suffix(alarm, message));
}

// "Smoke at ams/kitchen, and 2 more alarms: Smoke at ams, Water leak at rtm"
std::string danger_headline(const std::vector<Notice>& alarms, const Message& message) {
  std::vector<std::string> others;
  for (const Notice& alarm : std::span(alarms).subspan(1)) {
    std::string other = kind_and_site(alarm, message);
    if (others.size() < examples_max && std::ranges::count(others, other) == 0) others.push_back(std::move(other));
  }
  return fmt::format("{}, and {}: {}", alarm_name(alarms[0], message), plural(std::ssize(alarms) - 1, "more alarm"),
                     inert_text(shortened(joined(others), 100)));
}

std::string alarm_headline(const std::vector<Notice>& alarms, const Message& message) {
  if (alarms.size() == 1) return alarm_name(alarms[0], message);
  if (alarms[0].open && alarms[0].is_urgent()) return danger_headline(alarms, message);
  constexpr std::size_t titles_bytes_max = 100;
  std::set<std::string> titles, sites;
  for (const Notice& alarm : alarms) {
    titles.insert(alarm.subject);
    sites.insert(alarm.site);
  }
  std::vector<std::string> named(titles.begin(), titles.end());
  if (joined(named).size() > titles_bytes_max)
    std::ranges::stable_sort(named, {},
                             [](const std::string& title) { return rank_of({std::string(alarm_kind), title}); });
  const std::string where =
      sites.size() > 1 ? plural(std::ssize(sites), "site") : alarms[0].site + building_suffix(alarms[0], message);
  return without_links(
      printable(fmt::format("{}{}{}: {}", plural(std::ssize(alarms), "alarm"), where.empty() ? "" : " at ", where,
                            shortened(joined(named), titles_bytes_max))));
}

// Only a device or a query may give the all-clear.
std::string_view word_for_ends(const std::vector<Notice>& ended) {
  const auto count = [&](std::string_view by) { return std::ranges::count(ended, by, &Notice::ended_by); };
  if (count("rule") > 0) return count("rule") == std::ssize(ended) ? "No longer watched" : "Ended";
  if (count("ack") == std::ssize(ended)) return "Acknowledged";
  return count("repeat") == std::ssize(ended) ? "Replaced" : "Resolved";
}

// The news of a message in the order of its text. Mail and chat may cut that, and smoke must not vanish behind doors.
struct AlarmLists {
  std::vector<Notice> opened, still_open, missed, again, taken, resolved;
};

AlarmLists alarm_lists_of(const News& news, std::int64_t now_ms) {
  AlarmLists lists{news.opened, news.reminded, news.missed, {}, news.taken, news.resolved};
  for (const Series& series : news.repeated) {
    const auto is_same = [&](const Notice& alarm) { return alarm.cause == series.newest.cause; };
    if (std::ranges::any_of(news.opened, is_same)) continue;
    (has_stood_open(series.newest, now_ms) ? lists.still_open : lists.again).push_back(series.newest);
  }
  // The alarm that has replaced an earlier one says all that people need to know, except its count.
  if (!news.opened.empty() || !news.missed.empty())
    std::erase_if(lists.resolved,
                  [](const Notice& alarm) { return alarm.ended_by == "repeat" && alarm.alarm.count == 1; });
  return lists;
}

std::string alarms_title(const AlarmLists& lists, const Message& message) {
  const auto part = [&](std::string_view words, const std::vector<Notice>& alarms) {
    return alarms.empty() ? "" : std::string(words) + alarm_headline(alarms, message);
  };
  if (!lists.opened.empty() || !lists.still_open.empty())
    return part("", lists.opened) + part(lists.opened.empty() ? "Still open: " : "; still open: ", lists.still_open) +
           part("; over by now: ", lists.missed);
  if (!lists.missed.empty())
    return fmt::format("{}, {} ago", part("Over by now: ", lists.missed),
                       span_text(lists.missed[0].since_ms, message.sender.now_ms));
  if (!lists.again.empty()) return part("Again: ", lists.again);
  if (!lists.taken.empty()) return part("Taken: ", lists.taken) + part("; ended: ", lists.resolved);
  return part(fmt::format("{}: ", word_for_ends(lists.resolved)), lists.resolved);
}

bool asks_for_taker(const Notice& alarm) { return alarm.open && alarm.alarm.taken_by.empty(); }

// What happened, where, and what to do or who does it.
std::string alarm_lead(const Notice& alarm, std::string_view heading, const Message& message) {
  const AlarmFacts& facts = alarm.alarm;
  std::string text = fmt::format("{}: {}\n", alarm.ended_by.empty() ? heading : word_for_ends({alarm}),
                                 plain_alarm_name(alarm, message));
  if (const std::string address = building_label(alarm, "address"); alarm.open && !address.empty())
    text += fmt::format("Address: {}\n", inert_text(address));
  if (has_stood_open(alarm, message.sender.now_ms))
    text += fmt::format("The door has been open for {}.\n", span_text(facts.door_open_ms, message.sender.now_ms));
  if (asks_for_taker(alarm)) text += fmt::format("{}\n", alarm_row(alarm.subject).action);
  if (!alarm.acknowledged_by.empty())
    text += fmt::format("{} has acknowledged it{}\n", printable(alarm.acknowledged_by),
                        alarm.note.empty() ? "." : ": " + inert_text(alarm.note));
  // Beside the alarm that has replaced it, "only toast" would pass for a word on the new one.
  if (!facts.taken_by.empty() && alarm.ended_by != "repeat")
    text += fmt::format("Taken by {}{}\n", printable(facts.taken_by),
                        facts.taken_note.empty() ? "." : ": " + inert_text(facts.taken_note));
  return text;
}

std::string open_alarm_remarks(const Notice& alarm) {
  const AlarmFacts& facts = alarm.alarm;
  std::string text;
  if (awaits_taker(alarm) && facts.ends_itself) text += "Nobody has taken it.\n";
  if (!facts.ends_itself) text += "It stays open until somebody acknowledges it.\n";
  if (facts.succession == AlarmFacts::Succession::replaces_stuck)
    text +=
        "Its detector has not ended the last alarm for a day. This is a new one, or the detector or its hub is stuck "
        "and would hide a new one. Check the room, and then reset the detector.\n";
  if (facts.in_a_row >= 3) text += "It has gone off several times in a row. Further repeats are counted.\n";
  return text;
}

std::string ended_alarm_remarks(const Notice& alarm) {
  std::string text;
  if (alarm.ended_by == "rule") text += "Its rule was changed or removed. The device has not said that it is over.\n";
  if (alarm.alarm.ended_in_mute)
    text += "It is muted. If it comes back, you will not hear of that before the mute ends.\n";
  return text;
}

// When it happened, and what else the reader should know.
std::string alarm_facts(const Notice& alarm, std::string_view heading, const Message& message) {
  const auto& repeated = message.news.repeated;
  const auto series = std::ranges::find(repeated, alarm.cause, [](const Series& one) { return one.newest.cause; });
  const std::int64_t now_ms = message.sender.now_ms;
  // The alarm of a forced door stays open, which says nothing about the door.
  const std::string_view state = alarm.open ? ", and is open now" : ", and is off now";
  if (series != repeated.end() && heading != "Alarm")
    return fmt::format("It was raised {} in {}, last {} ago{}.\n", plural(series->onsets, "time"),
                       span_text(series->began_ms, now_ms), span_text(series->last_ms, now_ms),
                       alarm.alarm.ends_itself ? state : "");
  std::string text = times_text(alarm, message.sender) + '\n';
  if (alarm.alarm.count > 1) text += fmt::format("It was raised {}.\n", plural(alarm.alarm.count, "time"));
  if (heading != "Resolved")
    for (const std::string& doubt : doubts_of(alarm)) text += doubt + '\n';
  if (alarm.alarm.stranger) text += "Its agent is not recorded for this site, so it may be from elsewhere.\n";
  return text + (alarm.open ? open_alarm_remarks(alarm) : ended_alarm_remarks(alarm));
}

// The flags and the `event` of a built-in alarm only repeat its title. A limit's reading says how bad it is.
std::string helpful_values(const Notice& alarm, const Message& message) {
  AlarmDetails details = details_of(alarm, message.personal);
  if (message.for_people && !alarm.alarm.from_query && alarm_row(alarm.subject).title == alarm.subject)
    std::erase_if(details.values, [](const auto& field) {
      return field.first == "event" || field.second == "true" || field.second == "false";
    });
  return inert_text(shortened(values_text(details), 400));
}

// For whoever looks into it afterwards. Empty if the text has said it all.
std::string alarm_details(const Notice& alarm, std::string_view heading, const Message& message) {
  std::string text = labels_line(alarm, "  ", {"name", "address", "zone", "time_zone"});
  if (const std::string values = helpful_values(alarm, message); !values.empty() && heading != "Resolved")
    text += fmt::format("  {}\n", values);
  if (asks_for_taker(alarm) && (message.link.empty() || !message.for_people))
    text += fmt::format("  To say that you are on it: `edgelog alert ack {} --take`\n", alarm.cause);
  const std::string key = details_of(alarm, message.personal).key;
  const std::string name = inert_text(key.empty() ? kind_and_site(alarm, message)
                                                  : fmt::format("{} at {}", alarm.subject, shortened(key, 120)));
  if (text.empty() && name == plain_alarm_name(alarm, message)) return "";
  return fmt::format("Details of {}{}\n{}", name, text.empty() ? "" : ":", text);
}

// What the reader will not hear of at once, from now on.
std::string counting_remarks(const AlarmLists& lists) {
  bool has_door = false, has_tampering = false;
  for (const auto* alarms : {&lists.opened, &lists.missed, &lists.again})
    for (const Notice& alarm : *alarms)
      if (has_counted_repeats(alarm)) (is_door_alarm(alarm) ? has_door : has_tampering) = true;
  std::string text;
  if (has_door) text += "Until the door has been quiet for four hours, you get only a count of its repeats.\n";
  if (has_tampering) text += "Until the device has been quiet for a day, you get only a count of its repeats.\n";
  return text.empty() ? "" : text + "Take the alarm to hear of the next one at once.\n\n";
}

std::string surplus_paragraph(const std::vector<Notice>& alarms, const Message& message) {
  if (alarms.size() <= examples_max) return "";
  std::set<std::string> places;
  for (const Notice& alarm : std::span(alarms).subspan(examples_max)) places.insert(kind_and_site(alarm, message));
  return fmt::format("And {} more: {}\n\n", count_text(static_cast<std::int64_t>(alarms.size() - examples_max)),
                     without_links(printable(shortened(joined({places.begin(), places.end()}), 2000))));
}

void write_alarms_body(Message& message, const AlarmLists& lists) {
  const std::pair<const std::vector<Notice>*, std::string_view> parts[] = {
      {&lists.opened, "Alarm"}, {&lists.still_open, "Still open"}, {&lists.missed, "Over by now"},
      {&lists.again, "Again"},  {&lists.taken, "Taken"},           {&lists.resolved, "Resolved"}};
  std::string details;
  for (const auto& [alarms, heading] : parts) {
    for (const Notice& alarm : std::span(*alarms).first(std::min(alarms->size(), examples_max))) {
      message.body += alarm_lead(alarm, heading, message);
      if (message.lead_bytes == 0)
        message.end_lead(asks_for_taker(alarm) ? "Say that you are on it" : Message::usual_link_words);
      message.body += alarm_facts(alarm, heading, message) + '\n';
      if (alarm.ended_by != "repeat") details += alarm_details(alarm, heading, message);
    }
    message.body += surplus_paragraph(*alarms, message);
  }
  message.body += (message.for_people ? counting_remarks(lists) : "") + details;
  if (message.body.ends_with("\n\n")) message.body.pop_back();
}

// A round of reminders is one change of the journal, which the messages of both parts may have as their newest.
std::string alarms_message_id(const News& news) {
  for (const auto* alarms : {&news.opened, &news.reminded, &news.taken, &news.resolved, &news.missed})
    if (!alarms->empty() && part_of(alarms->front()) == Part::dangers) return fmt::format("alarms-{}-danger", news.id);
  return fmt::format("alarms-{}", news.id);
}

}  // namespace

Message alarm_message(News news, const Sender& sender, const Audience& audience) {
  Message message{alarms_message_id(news), "alarms", sender};
  message.personal = audience.personal;
  message.for_people = audience.people;
  for (auto* alarms : {&news.opened, &news.missed, &news.reminded})
    std::ranges::sort(*alarms, {}, [&news](const Notice& alarm) {
      return std::tuple(rank_of(alarm), !news.first_dangers.contains(alarm.site), alarm.opened_id);
    });
  const AlarmLists lists = alarm_lists_of(news, sender.now_ms);
  message.link = link_for(news, sender, "alerts?show=alarms");
  message.news = std::move(news);
  message.title = alarms_title(lists, message);
  write_alarms_body(message, lists);
  return message;
}

}  // namespace edgelog::ops::watch
