#include "watch/alerts/message.h"

#include <fmt/core.h>

#include "common/text/iso8601.h"
#include "common/text/personal.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "ops/devices/door_name.h"
#include "ops/model/alerts.h"
#include "ops/model/format.h"
#include "ops/model/object.h"

namespace edgelog::ops::watch {
namespace {

constexpr std::size_t examples_max = 20;

std::string shortened(std::string_view text, std::size_t bytes_max) {
  return text.size() <= bytes_max ? std::string(text)
                                  : std::string(text.substr(0, text::valid_utf8(text.substr(0, bytes_max)))) + "…";
}

// Whether the text after a dot makes a host's name of the word before it, as in "example.de" or "example.shop/x".
bool begins_with_top_domain(std::string_view rest) {
  const auto is_in_word = [](char c) { return c == '_' || std::isalnum(c & 0xff) != 0; };
  const auto size = static_cast<std::size_t>(std::ranges::find_if_not(rest, is_in_word) - rest.begin());
  const std::string word = text::lower_case(rest.substr(0, size));
  if (size < 2 || word.find_first_of("0123456789_") != std::string::npos) return false;
  constexpr std::string_view usual[] = {"com", "net", "org", "info", "biz", "app", "dev", "xyz", "top", "site", "link"};
  return size == 2 || rest.substr(size).starts_with('/') || std::ranges::count(usual, word) > 0;
}

// Slack and mail programs make a link even of a bare host's name.
std::string inert_text(std::string_view from_device) {
  const std::string shown = without_links(printable(from_device));
  std::string plain;
  for (std::size_t i = 0; i < shown.size(); ++i)
    plain +=
        shown[i] == '.' && begins_with_top_domain(std::string_view(shown).substr(i + 1)) ? "[.]" : shown.substr(i, 1);
  return plain;
}

std::string utc_text(std::int64_t ms) {
  const std::string time = text::format_iso8601(WallMillis{std::max<std::int64_t>(0, ms)});
  return fmt::format("{} {} UTC", time.substr(0, 10), time.substr(11, 8));
}

std::string span_text(std::int64_t from_ms, std::int64_t to_ms) {
  return duration_text(std::max<std::int64_t>(0, to_ms - from_ms));
}

std::string times_text(const Notice& notice, const Sender& sender) {
  const std::string local = sender.local_time ? sender.local_time(zone_of(notice.labels), notice.since_ms) : "";
  const std::string began =
      fmt::format("{} {} ({} ago)", notice.alarm.undated ? "Noticed" : "Began",
                  local.empty() ? utc_text(notice.since_ms) : local, span_text(notice.since_ms, sender.now_ms));
  if (notice.open || notice.ended_ms < 0) return began + ".";
  return fmt::format("{} and lasted {}.", began, span_text(notice.since_ms, notice.ended_ms));
}

std::string labels_line(const Notice& notice, std::string_view indent) {
  const std::string labels = labels_text(notice.labels);
  return labels.empty()
             ? ""
             : fmt::format("{}Site {}: {}\n", indent, printable(notice.site), printable(shortened(labels, 400)));
}

std::vector<Alert> by_kind(const std::vector<Notice>& faults) {
  std::vector<Finding> findings;
  findings.reserve(faults.size());
  for (const Notice& fault : faults) findings.push_back({fault.kind, fault.subject});
  return alerts_of(findings, 0);
}

// "1 agent offline: ams" for one subject, else the most urgent title and how many more there are.
std::string fault_headline(const std::vector<Notice>& faults) {
  const std::vector<Alert> alerts = by_kind(faults);
  if (alerts.empty()) return plural(std::ssize(faults), "alert");
  if (alerts.size() > 1) return fmt::format("{} and {}", alerts[0].title, plural(std::ssize(alerts) - 1, "more alert"));
  const bool one_subject = std::ranges::count(faults, faults[0].subject, &Notice::subject) == std::ssize(faults);
  return alerts[0].title + (one_subject && !faults[0].subject.empty() ? ": " + shortened(faults[0].subject, 80) : "");
}

// `heading` is empty for open faults, which get their class and remedy.
std::string fault_paragraphs(const std::vector<Notice>& faults, std::string_view heading, const Sender& sender) {
  std::string text;
  for (const Alert& alert : by_kind(faults)) {
    text += fmt::format("{}: {}\n", !heading.empty() ? heading : class_title(class_of_fault(alert.kind)), alert.title);
    std::size_t count = 0;
    for (const Notice& fault : faults) {
      if (fault.kind != alert.kind || ++count > examples_max) continue;
      const std::string what = without_links(printable(Finding{"", fault.subject, fault.note}.text()));
      text += fmt::format("  {}{}{}\n{}", what, what.empty() ? "" : ". ", times_text(fault, sender),
                          labels_line(fault, "    "));
      if (fault.event)
        text += fmt::format("    Device: {}\n", inert_text(shortened(fault.event->key.value_or(""), 200)));
    }
    if (count > examples_max)
      text += fmt::format("  and {} more\n", count_text(static_cast<std::int64_t>(count - examples_max)));
    text += heading.empty() ? fmt::format("  {}\n\n", alert.remedy) : "\n";
  }
  return text;
}

std::string alarm_name(const Notice& alarm, bool personal) {
  const std::string key = details_of(alarm, personal).key;
  const std::string& where = key.empty() ? alarm.site : key;
  const std::string device =
      alarm.device.empty() && personal && alarm.event ? door_name_in(*alarm.event) : alarm.device;
  if (!key.empty() && !device.empty())
    return inert_text(fmt::format("{} at {} ({})", alarm.subject, shortened(device, 120), shortened(key, 120)));
  return inert_text(alarm.subject + (where.empty() ? "" : " at " + shortened(where, 120)));
}

// Nothing may hide smoke, so it comes before the doors in a long message.
int rank_of(const Notice& alarm) { return alarm.is_urgent() ? alarm_rank(alarm.subject) : INT32_MAX; }

// "Smoke at ams/kitchen, and 2 more alarms: Smoke at ams, Water leak at rtm"
std::string danger_headline(const std::vector<Notice>& alarms, bool personal) {
  std::vector<std::string> others;
  for (const Notice& alarm : std::span(alarms).subspan(1)) {
    std::string other = alarm.subject + (alarm.site.empty() ? "" : " at " + alarm.site);
    if (others.size() < examples_max && std::ranges::count(others, other) == 0) others.push_back(std::move(other));
  }
  return fmt::format("{}, and {}: {}", alarm_name(alarms[0], personal), plural(std::ssize(alarms) - 1, "more alarm"),
                     inert_text(shortened(joined(others), 100)));
}

std::string alarm_headline(const std::vector<Notice>& alarms, bool personal) {
  if (alarms.size() == 1) return alarm_name(alarms[0], personal);
  if (alarms[0].open && alarms[0].is_urgent()) return danger_headline(alarms, personal);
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
  const std::string where = sites.size() > 1 ? plural(std::ssize(sites), "site") : *sites.begin();
  return without_links(
      printable(fmt::format("{}{}{}: {}", plural(std::ssize(alarms), "alarm"), where.empty() ? "" : " at ", where,
                            shortened(joined(named), titles_bytes_max))));
}

std::string alarm_paragraph(const Notice& alarm, std::string_view heading, const Message& message) {
  std::string text =
      fmt::format("{}: {}\n  {}\n{}",
                  alarm.ended_by == "ack"      ? "Acknowledged"
                  : alarm.ended_by == "repeat" ? "Replaced"
                  : alarm.ended_by == "rule"   ? "No longer watched"
                                               : heading,
                  alarm_name(alarm, message.personal), times_text(alarm, message.sender), labels_line(alarm, "  "));
  if (const std::string values = values_text(details_of(alarm, message.personal));
      !values.empty() && heading != "Resolved")
    text += fmt::format("  {}\n", inert_text(shortened(values, 400)));
  if (alarm.alarm.count > 1) text += fmt::format("  It was raised {}.\n", plural(alarm.alarm.count, "time"));
  if (alarm.ended_by == "rule") text += "  Its rule was changed or removed. The device has not said that it is over.\n";
  if (!alarm.acknowledged_by.empty())
    text += fmt::format("  {} has acknowledged it{}\n", printable(alarm.acknowledged_by),
                        alarm.note.empty() ? "." : ": " + inert_text(alarm.note));
  if (!alarm.alarm.taken_by.empty())
    text += fmt::format("  Taken by {}{}\n", printable(alarm.alarm.taken_by),
                        alarm.alarm.taken_note.empty() ? "." : ": " + inert_text(alarm.alarm.taken_note));
  if (heading != "Resolved")
    for (const std::string& doubt : doubts_of(alarm)) text += fmt::format("  {}\n", doubt);
  if (!alarm.open && alarm.ended_by.empty() && has_counted_repeats(alarm))
    text += "  If it returns within a day, mail and chat may get only a count, and not at once.\n";
  if (!alarm.open && alarm.alarm.ended_in_mute)
    text += "  It is muted. If it comes back, you will not hear of that before the mute ends.\n";
  if (alarm.open && alarm.alarm.ends_itself && alarm.is_urgent() && alarm.alarm.taken_by.empty())
    text += fmt::format(
        "  Nobody has taken it. Say that you are on it, in the console or with `edgelog alert ack --take {}`.\n",
        alarm.cause);
  if (alarm.open && alarm.is_urgent() && alarm.alarm.taken_by.empty())
    text += fmt::format("  {}\n", alarm_row(alarm.subject).action);
  if (alarm.alarm.stranger)
    text += "  Its agent is not recorded for this site, so it may be from elsewhere. See `edgelog status`.\n";
  if (alarm.open && alarm.alarm.succession == AlarmFacts::Succession::replaces_stuck)
    text +=
        "  Its detector has not ended the last alarm for a day. This is a new one, or the detector or its hub is stuck "
        "and would hide a new one. Check the room, and then reset the detector.\n";
  if (alarm.open && alarm.alarm.in_a_row >= 3)
    text += "  It keeps coming back. Until it calms down, repeats are only counted.\n";
  if (alarm.open && !alarm.alarm.ends_itself)
    text +=
        fmt::format("  It stays open until somebody acknowledges it, in the console or with `edgelog alert ack {}`.\n",
                    alarm.cause);
  return text + '\n';
}

std::string alarm_paragraphs(const std::vector<Notice>& alarms, std::string_view heading, const Message& message) {
  std::string text;
  for (const Notice& alarm : std::span(alarms).first(std::min(alarms.size(), examples_max)))
    text += alarm_paragraph(alarm, heading, message);
  if (alarms.size() <= examples_max) return text;
  std::set<std::string> places;
  for (const Notice& alarm : std::span(alarms).subspan(examples_max))
    places.insert(alarm.subject + (alarm.site.empty() ? "" : " at " + alarm.site));
  return text + fmt::format("And {} more: {}\n\n", count_text(static_cast<std::int64_t>(alarms.size() - examples_max)),
                            without_links(printable(shortened(joined({places.begin(), places.end()}), 2000))));
}

std::string series_paragraphs(const std::vector<Series>& repeated, const Message& message) {
  std::string text;
  const std::int64_t now_ms = message.sender.now_ms;
  for (const Series& series : std::span(repeated).first(std::min(repeated.size(), examples_max)))
    text += fmt::format("Again: {}\n  It was raised {} in {}, last {} ago, and is {} now.\n{}\n",
                        alarm_name(series.newest, message.personal), plural(series.onsets, "time"),
                        span_text(series.began_ms, now_ms), span_text(series.last_ms, now_ms),
                        series.newest.open ? "open" : "off", labels_line(series.newest, "  "));
  if (repeated.size() > examples_max) text += fmt::format("And {} more.\n\n", repeated.size() - examples_max);
  if (!repeated.empty())
    text +=
        "Repeats are counted, and after a day they are only in the digest. Take the alarm to hear of the next one at "
        "once.\n";
  return text;
}

std::string link_for(const News& news, const Sender& sender, std::string_view page_for_several) {
  std::set<std::string> links;
  for (const auto* notices : {&news.opened, &news.reminded, &news.taken, &news.resolved, &news.missed}) {
    if (!links.empty() && (!news.reminded.empty() || (!news.opened.empty() && news.opened[0].is_alarm())))
      break;  // Open alarms come first.
    for (const Notice& notice : std::span(*notices).first(std::min(notices->size(), examples_max)))
      links.insert(link_to(notice, sender));
  }
  for (const Series& series : news.repeated) links.insert(link_to(series.newest, sender));
  return links.size() == 1 || sender.console_url.empty() ? (links.empty() ? "" : *links.begin())
                                                         : fmt::format("{}/#/{}", sender.console_url, page_for_several);
}

std::string digest_part(const std::string& heading, std::int64_t count, const std::vector<std::string>& lines,
                        std::string_view command) {
  if (count == 0) return "";
  std::string text = heading + "\n";
  for (const std::string& line : lines) text += fmt::format("  {}\n", inert_text(line));
  if (count > std::ssize(lines)) text += fmt::format("  and {} more\n", count_text(count - std::ssize(lines)));
  return text + fmt::format("{} lists them.\n\n", command);
}

// A command whose device's name had to be disarmed would name another device.
std::string noisy_part(const Digest& digest) {
  if (digest.noisy == 0) return "";
  std::string text = "Alarms that keep returning:\n";
  for (const auto& [what, command] : digest.noisiest) {
    text += fmt::format("  {}\n", inert_text(shortened(what, 400)));
    if (!command.empty() && inert_text(command) == command && command.find_first_of("`<") == std::string::npos)
      text += fmt::format("    {}\n", command);
  }
  if (digest.noisy > std::ssize(digest.noisiest))
    text += fmt::format("  and {} more\n", count_text(digest.noisy - std::ssize(digest.noisiest)));
  return text + "Repair each, or run its command, which turns off only that kind of alarm at that device.\n\n";
}

std::string digest_title(const Digest& digest) {
  std::vector<std::string> parts;
  if (digest.silent + digest.low_batteries > 0)
    parts.push_back(fmt::format("{} silent, {} with a low battery", plural(digest.silent, "device"),
                                count_text(digest.low_batteries)));
  if (digest.noisy > 0) parts.push_back(plural(digest.noisy, "noisy device"));
  if (digest.on_record > 0) parts.push_back(plural(digest.on_record, "note") + " for the record");
  return joined(parts);
}

std::string_view digest_page(const Digest& digest) {
  if (digest.silent + digest.low_batteries > 0) return "devices?show=attention";
  return digest.noisy > 0 ? "alerts?show=alarms" : "losses";
}

// A round of reminders is one change of the journal, which the messages of both parts may have as their newest.
std::string alarms_message_id(const News& news) {
  for (const auto* alarms : {&news.opened, &news.reminded, &news.taken, &news.resolved, &news.missed})
    if (!alarms->empty() && part_of(alarms->front()) == Part::dangers) return fmt::format("alarms-{}-danger", news.id);
  return fmt::format("alarms-{}", news.id);
}

// Nested values are the device's own, and may hold a name under any field.
bool may_name_a_person(const json::Field& field, const Notice& alarm) {
  if (text::is_personal_name(field.name) || field.value.kind == json::Kind::nested) return true;
  const auto spares_numbers = [](const auto& header) {
    return header.first == text::personal_header && header.second == text::personal_texts;
  };
  return alarm.alarm.personal &&
         (field.value.kind == json::Kind::string ||
          (field.value.kind == json::Kind::number && std::ranges::none_of(alarm.event->headers, spares_numbers)));
}

// Only a device or a query may give the all-clear.
std::string_view word_for_ends(const std::vector<Notice>& ended) {
  const auto count = [&](std::string_view by) { return std::ranges::count(ended, by, &Notice::ended_by); };
  if (count("rule") > 0) return count("rule") == std::ssize(ended) ? "No longer watched" : "Ended";
  return count("ack") == std::ssize(ended)      ? "Acknowledged"
         : count("repeat") == std::ssize(ended) ? "Replaced"
                                                : "Resolved";
}

std::string alarms_title(const News& news, const std::vector<Notice>& resolved, const Message& message) {
  const auto part = [&](std::string_view words, const std::vector<Notice>& alarms) {
    return alarms.empty() ? "" : std::string(words) + alarm_headline(alarms, message.personal);
  };
  // A long body is cut, and smoke must not vanish behind doors.
  if (!news.opened.empty() || !news.reminded.empty())
    return part("", news.opened) + part(news.opened.empty() ? "Still open: " : "; still open: ", news.reminded) +
           part("; over by now: ", news.missed);
  if (!news.missed.empty())
    return fmt::format("{}, {} ago", part("Over by now: ", news.missed),
                       span_text(news.missed[0].since_ms, message.sender.now_ms));
  std::vector<Notice> repeated;
  repeated.reserve(news.repeated.size());
  for (const Series& series : news.repeated) repeated.push_back(series.newest);
  if (!repeated.empty()) return part("Again: ", repeated);
  if (!news.taken.empty()) return part("Taken: ", news.taken) + part("; ended: ", resolved);
  return part(fmt::format("{}: ", word_for_ends(resolved)), resolved);
}

}  // namespace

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
    if (personal || !may_name_a_person(field, alarm)) details.values.emplace_back(field.name, field.value.raw);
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

Message fault_message(News news, const Sender& sender) {
  Message message{fmt::format("alerts-{}", news.id), "alerts", sender};
  std::vector<Notice> ended = news.resolved;
  ended.insert(ended.end(), news.missed.begin(), news.missed.end());
  if (news.opened.empty())
    message.title = (news.resolved.empty() ? "Over by now: " : "Resolved: ") + fault_headline(ended);
  else
    message.title = fault_headline(news.opened) +
                    (ended.empty() ? "" : fmt::format("; {} resolved", count_text(std::ssize(ended))));
  message.title = printable(message.title);
  message.body = fault_paragraphs(news.opened, "", sender) + fault_paragraphs(news.missed, "Over by now", sender) +
                 fault_paragraphs(news.resolved, "Resolved", sender) +
                 "`edgelog status` shows all that needs attention now.\n";
  message.link = link_for(news, sender, "alerts");
  message.news = std::move(news);
  return message;
}

Message alarm_message(News news, const Sender& sender, bool personal) {
  Message message{alarms_message_id(news), "alarms", sender};
  message.personal = personal;
  for (auto* alarms : {&news.opened, &news.missed, &news.reminded})
    std::ranges::sort(*alarms, {}, [](const Notice& alarm) { return std::pair(rank_of(alarm), alarm.opened_id); });
  // The alarm that has replaced an earlier one says all that people need to know, except its count.
  std::vector<Notice> resolved = news.resolved;
  if (!news.opened.empty() || !news.missed.empty())
    std::erase_if(resolved, [](const Notice& alarm) { return alarm.ended_by == "repeat" && alarm.alarm.count == 1; });
  message.title = alarms_title(news, resolved, message);
  message.body = alarm_paragraphs(news.opened, "Alarm", message) +
                 alarm_paragraphs(news.reminded, "Still open", message) +
                 alarm_paragraphs(news.missed, "Over by now", message) +
                 alarm_paragraphs(news.taken, "Taken", message) + alarm_paragraphs(resolved, "Resolved", message) +
                 series_paragraphs(news.repeated, message) + "`edgelog alert list` shows all open alarms.\n";
  message.link = link_for(news, sender, "alerts?show=alarms");
  message.news = std::move(news);
  return message;
}

Message digest_message(const Digest& digest, const Sender& sender) {
  constexpr std::int64_t day_ms = 86'400'000;
  std::string body =
      digest_part("Silent:", digest.silent, digest.silent_lines, "`edgelog device list --show silent`") +
      digest_part("Low battery:", digest.low_batteries, digest.battery_lines, "`edgelog device list --show battery`");
  if (!body.empty())
    body +=
        "`edgelog device set` exempts a device that is often quiet, and `edgelog device forget` removes one that is "
        "gone.\n\n";
  body += noisy_part(digest) + digest_part("For the record:", digest.on_record, digest.record_lines,
                                           "`edgelog losses --site SITE` or `edgelog status`");
  return {fmt::format("digest-{}{}", sender.now_ms / day_ms,
                      digest.overdue == 0 ? "" : fmt::format("-{:x}", digest.overdue)),
          "digest",
          sender,
          digest_title(digest),
          body,
          sender.console_url.empty() ? "" : fmt::format("{}/#/{}", sender.console_url, digest_page(digest))};
}

Message brief_message(Message message) {
  message.brief = true;
  message.id += "-brief";  // A receiver may remember its answer to the id.
  message.body = without_links(message.title) + '\n';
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
