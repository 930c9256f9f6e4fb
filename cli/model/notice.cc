#include "cli/model/notice.h"

#include <fmt/core.h>

#include "cli/model/alerts.h"
#include "cli/model/describe.h"
#include "cli/model/format.h"
#include "cli/model/object.h"
#include "common/base/hash.h"

namespace edgelog::cli {
namespace {

void put_notice_basics(Document& out, const Notice& notice) {
  out.put("open", notice.open);
  out.put("kind", notice.kind);
  out.put("subject", notice.subject);
  out.put("note", notice.note);
  out.put("since_ms", notice.since_ms);
  out.put("ended_ms", notice.ended_ms);
  out.put("ended_by", notice.ended_by);
  out.put("acknowledged_by", notice.acknowledged_by);
  out.put("site", notice.site);
  out.put("topic", notice.topic);
  out.put_object("labels", [&] {
    for (const auto& [name, value] : notice.labels) out.put(name, value);
  });
}

// The one list of an alarm's stored fields, for writing and reading.
void visit_alarm_facts(auto& facts, auto number, auto flag) {
  number("offset", facts.offset);
  number("event_ms", facts.event_ms);
  number("key_hash", facts.key_hash);
  number("sender", facts.sender);
  number("count", facts.count);
  number("in_a_row", facts.in_a_row);
  number("raised_ms", facts.raised_ms);
  number("off_ms", facts.off_ms);
  number("window_ms", facts.window_ms);
  number("last_place", facts.last_place);
  number("last_offset", facts.last_offset);
  number("last_ms", facts.last_ms);
  flag("from_query", facts.from_query);
  flag("personal", facts.personal);
  flag("ends_itself", facts.ends_itself);
  flag("old", facts.old);
}

}  // namespace

Level Notice::level() const { return is_alarm() ? Level::alarm : is_critical(kind) ? Level::critical : Level::warning; }

std::string Notice::title() const { return is_alarm() ? subject : title_of(kind, 1); }

bool Notice::was_raised_by(const Event& candidate) const {
  return candidate.time_ms == alarm.event_ms && alarm_key_hash(candidate.key.value_or("")) == alarm.key_hash;
}

std::int64_t alarm_key_hash(std::string_view key) {
  constexpr std::string_view own_key = "/alarm";
  if (key.ends_with(own_key) && std::ranges::count(key, '/') > 2) key.remove_suffix(own_key.size());
  const std::uint64_t hash = fnv1a(key);
  return static_cast<std::int64_t>((hash ^ (hash >> 47)) & ((std::uint64_t{1} << 47) - 1));
}

std::string encode(const Notice& notice) {
  return document([&](Document& out) {
    out.put("v", 1);
    out.put("id", notice.id);
    out.put("opened_id", notice.opened_id);
    out.put("cause", notice.cause);
    put_notice_basics(out, notice);
    if (!notice.is_alarm()) return;
    out.put("partition", notice.alarm.partition.value());
    const auto put = [&](std::string_view name, auto value) { out.put(name, value); };
    visit_alarm_facts(notice.alarm, put, put);
  });
}

std::optional<Notice> decode_notice(json::Reader& reader, std::string_view value) {
  constexpr std::size_t labels_max = 64;
  const Object told = Object::parse(reader, value);
  if (told.text("kind").empty() || told.count("id") < 0) return std::nullopt;
  Notice notice{told.text("kind"),        told.text("subject", 1024), told.text("note", 4096), told.count("since_ms"),
                told.text("cause", 1024), told.text("site"),          told.text("topic")};
  notice.open = told.is_true("open");
  notice.ended_ms = told.count("ended_ms");
  notice.ended_by = told.text("ended_by");
  notice.acknowledged_by = told.text("acknowledged_by");
  notice.id = told.count("id");
  notice.opened_id = std::max<std::int64_t>(0, told.count("opened_id"));
  const Object labels(reader, told.value("labels").raw);
  for (const auto& [name, text] : labels.fields())
    if (notice.labels.size() < labels_max) notice.labels.emplace(name, text.text.substr(0, 1024));
  if (!notice.is_alarm()) return notice;
  notice.alarm.partition =
      PartitionIndex{static_cast<std::int32_t>(std::min<std::int64_t>(told.count("partition"), INT32_MAX))};
  visit_alarm_facts(
      notice.alarm, [&](std::string_view name, std::int64_t& number) { number = told.count(name); },
      [&](std::string_view name, bool& flag) { flag = told.is_true(name); });
  return notice;
}

void describe(Document& out, const Notice& notice) {
  out.put("level", notice.level_name());
  out.put("title", notice.title());
  put_notice_basics(out, notice);
  if (!notice.is_alarm()) return;
  out.put("id", notice.cause);
  out.put("count", notice.alarm.count);
  out.put("ends_itself", notice.alarm.ends_itself);
  out.put("from_query", notice.alarm.from_query);
  if (notice.event) out.put_object("event", [&] { describe(out, *notice.event, false); });
}

std::string encode(const Mute& mute) {
  return document([&](Document& out) {
    out.put("v", 1);
    describe(out, mute);
  });
}

void describe(Document& out, const Mute& mute) {
  out.put("site", mute.site);
  out.put("until_ms", mute.until_ms);
  out.put("why", mute.why);
  out.put("by", mute.by);
  out.put("alarms", mute.alarms);
}

void Mutes::add(json::Reader& reader, const EventView& record) {
  if (!record.key().starts_with(mute_prefix)) return;
  const std::string site(record.key().substr(mute_prefix.size(), 256));
  const Object told = Object::parse(reader, record.value());
  by_site_.erase(site);
  if (told.valid() && !site.empty() && by_site_.size() < Fleet::agents_max)
    by_site_[site] = {site, told.text("why"), told.text("by"), told.count("until_ms"), told.is_true("alarms")};
}

bool Mutes::mutes(std::string_view site, Level level, std::int64_t now_ms) const {
  const auto found = by_site_.find(site);
  return found != by_site_.end() && now_ms < found->second.until_ms && (level < Level::alarm || found->second.alarms);
}

std::vector<Mute> Mutes::active(std::int64_t now_ms) const {
  std::vector<Mute> all;
  for (const auto& [site, mute] : by_site_)
    if (now_ms < mute.until_ms) all.push_back(mute);
  return all;
}

std::string labels_text(const fleet::Labels& labels) {
  std::vector<std::string> parts;
  for (const auto& [name, value] : labels)
    if (!value.empty()) parts.push_back(fmt::format("{}={}", name, value));
  return joined(parts);
}

}  // namespace edgelog::cli
