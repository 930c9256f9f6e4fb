#include "cli/watch/alerts/ledger.h"

#include <fmt/core.h>

#include "cli/model/document.h"
#include "cli/model/object.h"

namespace edgelog::cli {
namespace {

constexpr std::string_view alert_prefix = "alert/", sent_prefix = "sent/";

}  // namespace

void Ledger::load(const EventView& record) {
  const Object told = Object::parse(reader_, record.value());
  const std::int64_t id = told.count("id");
  last_id_ = std::max(last_id_, id);
  if (record.key().starts_with(sent_prefix)) sent_[std::string(record.key().substr(sent_prefix.size()))] = id;
  if (!record.key().starts_with(alert_prefix)) return;
  const std::string key(record.key());
  entries_.erase(key);
  if (id <= 0 || entries_.size() >= alerts_max) return;
  entries_[key] = {{told.text("kind"), told.text("subject", 1024), told.text("note", 4096), told.count("since_ms")},
                   told.is_true("open"),
                   false,
                   id};
}

void Ledger::update(const Observation& observation, Now now) {
  for (auto& [key, entry] : entries_) entry.found = false;
  for (const Finding& finding : observation.findings) {
    const std::string key = fmt::format("{}{}/{}", alert_prefix, finding.kind, finding.subject);
    if (entries_.size() >= alerts_max && !entries_.contains(key)) continue;
    Entry& entry = entries_[key];
    if (!std::exchange(entry.found, true) && !entry.open) entry.finding = finding;
  }
  std::erase_if(entries_, [](const auto& pair) { return pair.second.id == 0 && !pair.second.found; });
  for (auto& [key, entry] : entries_) {
    if (entry.found == entry.open || (entry.open && observation.unknown(entry.finding)))
      entry.differs_ms.reset();
    else if (!entry.differs_ms)
      entry.differs_ms = now.steady_ms;
  }
  if (!is_time_to_tell(now.steady_ms)) return;
  told_ms_ = now.steady_ms;
  last_id_ = std::max(last_id_ + 1, now.wall_ms);
  for (auto& [key, entry] : entries_)
    if (entry.differs_ms && now.steady_ms - *entry.differs_ms >= wait_ms_) change(key, entry, now);
}

// Ten thousand sites do not fail in the same second. A change that is due waits while more are about to be, but at
// most for as long again as it has waited already.
bool Ledger::is_time_to_tell(std::int64_t steady_ms) const {
  const std::int64_t pause_ms = wait_ms_ / 5;
  std::int64_t longest_ms = unknown;
  bool more_soon = false;
  for (const auto& [key, entry] : entries_) {
    if (!entry.differs_ms) continue;
    const std::int64_t waited_ms = steady_ms - *entry.differs_ms;
    longest_ms = std::max(longest_ms, waited_ms);
    more_soon = more_soon || (waited_ms < wait_ms_ && waited_ms >= wait_ms_ / 2);
  }
  if (longest_ms < wait_ms_ || (told_ms_ && steady_ms - *told_ms_ < pause_ms)) return false;
  return !more_soon || longest_ms >= 2 * wait_ms_;
}

void Ledger::change(const std::string& key, Entry& entry, Now now) {
  if (!entry.open && entry.finding.since_ms <= 0)
    entry.finding.since_ms = now.wall_ms - (now.steady_ms - entry.differs_ms.value_or(now.steady_ms));
  entry.open = !entry.open;
  entry.id = last_id_;
  entry.differs_ms.reset();
  write_(key, document([&](Document& out) {
           out.put("v", 1);
           out.put("id", entry.id);
           out.put("open", entry.open);
           out.put("kind", entry.finding.kind);
           out.put("subject", entry.finding.subject);
           out.put("note", entry.finding.note);
           out.put("since_ms", entry.finding.since_ms);
         }));
}

News Ledger::news_for(const std::string& destination) const {
  News news;
  const std::int64_t told = sent(destination);
  for (const auto& [key, entry] : entries_) {
    if (entry.id <= told) continue;
    (entry.open ? news.opened : news.resolved).push_back(entry.finding);
    news.id = std::max(news.id, entry.id);
  }
  return news;
}

std::int64_t Ledger::sent(const std::string& destination) const {
  const auto found = sent_.find(destination);
  return found == sent_.end() ? 0 : std::max<std::int64_t>(0, found->second);
}

void Ledger::mark_sent(const std::string& destination, std::int64_t id) {
  sent_[destination] = id;
  write_(std::string(sent_prefix) + destination, fmt::format(R"({{"v":1,"id":{}}})", id));
}

void Ledger::forget_resolved(const std::vector<std::string>& destinations, std::int64_t wall_ms) {
  constexpr std::int64_t week_ms = 7 * 86'400'000LL;
  std::int64_t told_all = last_id_;
  for (const std::string& destination : destinations) told_all = std::min(told_all, sent(destination));
  std::erase_if(entries_, [&](const auto& pair) {
    const Entry& entry = pair.second;
    if (entry.open || entry.found || entry.id > std::max(told_all, wall_ms - week_ms)) return false;
    write_(pair.first, std::nullopt);
    return true;
  });
}

}  // namespace edgelog::cli
