#include "edge-agent/agent/pulse.h"

#include <algorithm>
#include <limits>

namespace edgelog::agent {
namespace {

constexpr Duration fast_pulse = seconds(10);
// Ten heartbeats may tell news in a row, as a start needs them. After that, one goes in each fast pulse.
constexpr Duration news_allowance = seconds(90);
// A site that sends this much reports its rates, which costs it a few percent. Two more heartbeats show the rates'
// return to zero.
constexpr std::size_t busy_bytes = 32 << 10;
constexpr int busy_follow_ups = 2;
constexpr std::int64_t bytes_between_heartbeats = 48 << 10;
constexpr Duration backlog_period_max = seconds(40);
// A larger publish may need longer on a slow link than the agent waits for a PUBACK.
constexpr std::size_t announced_bytes_min = (8 << 10) + 1;
constexpr Duration upload_afterglow = seconds(8);  // the next large batch needs no announcement of its own
constexpr Duration question_timeout = seconds(3);

std::int32_t number_after(std::int32_t number) {
  return number == std::numeric_limits<std::int32_t>::max() ? 1 : number + 1;
}

}  // namespace

void Pulse::connected() {
  was_connected_ = true;
  urgent_question_ = 0;
  asked_at_ = unanswered_since_ = never;
  large_tickets_.clear();
  uploading_until_ = {};
  told_uploading_ = false;
}

void Pulse::set_link(const uplink::LinkFigures& link) {
  const std::int64_t period_s = link.bytes_per_second > 0 ? bytes_between_heartbeats / link.bytes_per_second : 0;
  backlog_period_ = std::clamp(seconds(period_s), fast_pulse, backlog_period_max);
}

bool Pulse::has_news(Instant now, const Vitals& vitals) const {
  const bool caught_up = told_.backlog && !vitals.backlog && follow_ups_ == 0;
  return called_ || caught_up || vitals.shape != told_.shape || uploading(now) != told_uploading_;
}

bool Pulse::due(Instant now, const Vitals& vitals) const {
  if (asked_at_ == never) return was_connected_;
  Duration period = period_;
  if (vitals.unsettled || bytes_ >= busy_bytes || follow_ups_ > 0) period = std::min(period, backlog_period_);
  if (last_answered_ != last_asked_ && question_ticket_ == 0) period = std::min(period, fast_pulse);
  if (now - asked_at_ >= period) return true;
  return has_news(now, vitals) && news_free_at_ - now <= news_allowance;
}

uplink::Question Pulse::question(Instant now) const { return {period_, number_after(last_asked_), {}, uploading(now)}; }

void Pulse::asked(Instant now, std::uint64_t ticket, const Vitals& vitals) {
  if (has_news(now, vitals)) news_free_at_ = std::min(std::max(news_free_at_, now), now + news_allowance) + fast_pulse;
  last_asked_ = number_after(last_asked_);
  last_answered_ = std::min(last_answered_, last_asked_ - 1);
  question_ticket_ = ticket;
  asked_at_ = now;
  called_ = false;
  told_ = vitals;
  told_uploading_ = uploading(now);
  follow_ups_ = bytes_ >= busy_bytes ? busy_follow_ups : std::max(follow_ups_ - 1, 0);
  bytes_ = 0;
}

bool Pulse::must_announce(Instant now, std::size_t bytes) {
  if (bytes < announced_bytes_min) return false;
  uploading_until_ = now + upload_afterglow;
  return !told_uploading_;
}

void Pulse::published(std::uint64_t ticket, std::size_t bytes) {
  bytes_ += bytes;
  if (bytes >= announced_bytes_min) large_tickets_.insert(ticket);
}

void Pulse::taken(Instant now, std::uint64_t ticket) {
  if (large_tickets_.erase(ticket) > 0) uploading_until_ = now + upload_afterglow;
  if (ticket != question_ticket_) return;
  question_ticket_ = 0;
  if (last_answered_ != last_asked_) unanswered_since_ = std::min(unanswered_since_, now);
}

bool Pulse::answered(const uplink::SiteList& list) {
  if (list.number < last_answered_ || list.number > last_asked_) return false;
  last_answered_ = list.number;
  unanswered_since_ = never;
  return true;
}

bool Pulse::awaits_urgent_answer(Instant now) const {
  return last_answered_ < urgent_question_ &&
         (unanswered_since_ == never || now < unanswered_since_ + question_timeout);
}

}  // namespace edgelog::agent
