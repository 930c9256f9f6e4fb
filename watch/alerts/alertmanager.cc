// A message for Alertmanager's POST /api/v2/alerts. Alertmanager knows an alert by its labels, so these come only from
// the stored notice and are the same after a restart. What the event says goes into the annotations.
#include <fmt/format.h>

#include "common/text/iso8601.h"
#include "ops/model/alerts.h"
#include "ops/model/format.h"
#include "watch/alerts/formats.h"

namespace edgelog::ops::watch {
namespace {

// An open alert is posted each minute. It lasts much longer, because a dead server must not resolve a fire.
constexpr std::int64_t open_lifetime_ms = 7 * 86'400'000LL;
// Alertmanager ignores an end that is still ahead by its own clock, and keeps the later one that it has.
constexpr std::int64_t end_age_ms_min = 60'000;

std::string label_name(std::string name) {
  std::ranges::replace_if(name, [](char c) { return c < '0' || std::isalnum(c & 0xff) == 0; }, '_');
  return name.empty() || std::isalpha(name[0] & 0xff) == 0 ? "label_" + name : name;
}

// The sender's name is no label: servers that take turns may differ in it, and must resolve each other's alerts.
fleet::Labels alert_labels(const Notice& notice) {
  fleet::Labels labels{{"alertname", notice.is_alarm() ? notice.subject : notice.kind},
                       {"severity", std::string(notice.level_name())},
                       {"job", "edgelog"},
                       {"site", notice.site},
                       {"subject", notice.is_alarm() ? "" : notice.subject},
                       {notice.is_alarm() ? "alarm_id" : "cause", notice.cause}};
  if (notice.alarm.stranger) labels.erase("site");  // Its routes must not take it for one of that site.
  for (const auto& [name, value] : notice.labels)
    if (!notice.alarm.stranger) labels.emplace(label_name(name), value);
  std::erase_if(labels, [](const auto& label) { return label.second.empty(); });
  return labels;
}

std::string alert_json(const Notice& notice, std::int64_t ends_ms, const Message& message) {
  const AlarmDetails details = details_of(notice, message.personal);
  const std::string& where = !details.key.empty() ? details.key : notice.is_alarm() ? notice.site : notice.subject;
  const std::int64_t starts_ms = std::clamp<std::int64_t>(notice.since_ms, 0, ends_ms);
  return document([&](Document& out) {
    out.put_object("labels", [&] {
      for (const auto& [name, value] : alert_labels(notice)) out.put(name, printable(value));
    });
    out.put_object("annotations", [&] {
      out.put("summary", without_links(printable(notice.title() + (where.empty() ? "" : ": " + where))));
      if (!message.brief)
        out.put("description", without_links(printable(notice.is_alarm() ? values_text(details) : notice.note)));
      if (!notice.alarm.taken_by.empty()) out.put("taken_by", printable(notice.alarm.taken_by));
      if (const auto doubts = doubts_of(notice); !doubts.empty())
        out.put("doubts", fmt::format("{}", fmt::join(doubts, " ")));
      out.put("class", class_name(notice.alert_class()));
      out.put("source", message.sender.name);
      if (!notice.open && notice.ended_ms >= 0) out.put("ended", text::format_iso8601(WallMillis{notice.ended_ms}));
    });
    out.put("startsAt", text::format_iso8601(WallMillis{starts_ms}));
    out.put("endsAt", text::format_iso8601(WallMillis{ends_ms}));
    if (!message.sender.console_url.empty()) out.put("generatorURL", link_to(notice, message.sender));
  });
}

}  // namespace

std::string alertmanager_json(const Message& message) {
  const std::int64_t now_ms = message.sender.now_ms;
  std::string list;
  const auto add = [&](const Notice& notice, std::int64_t ends_ms) {
    list += (list.empty() ? "" : ",") + alert_json(notice, ends_ms, message);
  };
  for (const auto* open : {&message.news.opened, &message.news.reminded, &message.news.taken})
    for (const Notice& notice : *open) add(notice, now_ms + open_lifetime_ms);
  for (const Notice& notice : message.news.missed) add(notice, now_ms + missed_lifetime_ms);
  for (const Notice& notice : message.news.resolved)
    add(notice, std::min(notice.ended_ms > 0 ? notice.ended_ms : now_ms, now_ms - end_age_ms_min));
  if (message.type == "test") add({"test", "", message.body, now_ms}, now_ms + missed_lifetime_ms);
  return '[' + list + ']';
}

}  // namespace edgelog::ops::watch
