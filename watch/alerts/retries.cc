#include "watch/alerts/retries.h"

#include <fmt/core.h>

#include "watch/alerts/formats.h"

namespace edgelog::ops::watch {
namespace {

std::string alert_identity(const Notice& notice) {
  return fmt::format("{}\n{}\n{}\n{}\n{}", notice.kind, notice.subject, notice.cause, notice.site,
                     labels_text(notice.labels));
}

}  // namespace

Refusal::Cause cause_of_http_status(int status) {
  if (status == 429) return Refusal::Cause::too_many;
  for (const int of_content : {400, 406, 413, 414, 415, 422, 431})
    if (status == of_content) return Refusal::Cause::content;
  return Refusal::Cause::other;
}

void RateLimit::note_refusal(const Refusal& refusal, std::int64_t now_ms) {
  // A wrong header must not silence a destination for good.
  constexpr std::int64_t first_ms = 4000, longest_ms = 15 * 60'000, asked_ms_max = 6 * 3'600'000;
  // Messages that were on their way together count once.
  if (refusal.cause == Refusal::Cause::too_many && now_ms >= until_ms_) {
    pause_ms_ = std::clamp(2 * pause_ms_, first_ms, longest_ms);
    until_ms_ = now_ms + pause_ms_;
  }
  until_ms_ = std::max(until_ms_, now_ms + std::min(refusal.retry_after_ms, asked_ms_max));
  if (wait_ms(now_ms) > 5 * 60'000) long_until_ms_ = until_ms_;
}

// A missed alert must fire first. It needs an end too, since a post that timed out may have opened it for a week.
void RepeatedEnds::note_sent(const News& news, std::int64_t now_ms) {
  constexpr std::size_t ends_max = 50'000;
  for (const Notice& notice : news.opened) ends_.erase(alert_identity(notice));
  for (const Notice& notice : news.missed) {
    ends_.erase(alert_identity(notice));
    if (ends_.size() < ends_max) ends_.emplace(alert_identity(notice), End{notice, now_ms + missed_lifetime_ms});
  }
  for (const Notice& notice : news.resolved) {
    const auto known = ends_.find(alert_identity(notice));
    if (known == ends_.end() ? ends_.size() < ends_max : known->second.notice.id != notice.id)
      ends_.insert_or_assign(alert_identity(notice), End{notice, now_ms});
  }
}

void RepeatedEnds::add_to(News& news, std::int64_t now_ms) {
  constexpr std::int64_t repeated_for_ms = 6 * 60'000;  // so that a post of each minute comes after five
  std::erase_if(ends_, [&](const auto& entry) { return now_ms - entry.second.from_ms > repeated_for_ms; });
  for (const auto* notices : {&news.opened, &news.missed, &news.resolved})
    for (const Notice& notice : *notices) ends_.erase(alert_identity(notice));
  for (const auto& [identity, end] : ends_)
    if (now_ms >= end.from_ms) news.resolved.push_back(end.notice);
}

}  // namespace edgelog::ops::watch
