#include "watch/dispatcher.h"

#include <fmt/core.h>

#include <thread>

#include "common/base/log.h"
#include "ops/model/format.h"

namespace edgelog::ops::watch {
namespace {

// A storm is grouped by making its messages wait. Programs get four a second, and people have an Allowance.
constexpr Duration program_pause = milliseconds(250), message_pause = seconds(1);
constexpr Duration repost_period = seconds(60);
constexpr Duration slow_answer_after = seconds(1);
constexpr std::ptrdiff_t unanswered_mails_max = 32;  // of one channel; each has a connection

bool has_answer(const std::future<Delivery>& sending) {
  return sending.valid() && sending.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

bool lacks_answer(const std::future<Delivery>& sending) { return sending.valid() && !has_answer(sending); }

std::int64_t steady_now_ms() { return io::boottime_now().value() / 1'000'000; }

bool carries_alarms(Dispatcher::Channel channel) { return channel <= Dispatcher::Channel::alarms; }

Part part_on(Dispatcher::Channel channel) {
  if (!carries_alarms(channel)) return Part::all;
  return channel == Dispatcher::Channel::dangers ? Part::dangers : Part::others;
}

void add_once(std::vector<std::string>& texts, const std::string& text) {
  if (!text.empty() && std::ranges::count(texts, text) == 0) texts.push_back(text);
}

}  // namespace

// Whether a danger may pass a spent allowance depends on the news.
bool Dispatcher::is_free(const Line& line, const Destination& destination, Channel channel) const {
  const Instant now = io::boottime_now();
  if (board_.stopping || line.taken || now < line.free_at) return false;
  if (std::ranges::count_if(line.unmarked, lacks_answer, &Unmarked::answer) >= unanswered_mails_max) return false;
  const auto& limits = channel == Channel::dangers ? danger_limits_ : rate_limits_;
  const auto limit = limits.find(destination.url);
  if (limit != limits.end() && limit->second.wait_ms(steady_now_ms()) > 0) return false;
  return channel == Channel::dangers || line.allowance.has_room(steady_now_ms());
}

void Dispatcher::start(Line& line, const Destination& destination, Message message,
                       std::function<void(Journal&)> taken) {
  // Receivers drop a message whose id they know, and one address may be in several tables with different filters.
  const Audience& audience = destination.audience;
  if (!audience.labels.empty() || !audience.hears_all()) message.id += '-' + audience.id.substr(0, 8);
  if (line.brief) message = brief_message(std::move(message));
  line.title = message.title;
  line.danger_sites = danger_sites_in(message.news);
  line.taken = std::move(taken);
  board_.has_unmarked_messages = true;
  line.free_at = io::boottime_now() + (destination.reaches_people() ? message_pause : program_pause);
  line.handed_over_at = std::make_shared<std::atomic<Instant>>(never);
  std::packaged_task<Delivery()> task([destination, sent = std::move(message), at = line.handed_over_at] {
    return deliver(destination, sent, [&at] { *at = io::boottime_now(); });
  });
  line.sending = task.get_future();
  std::thread(std::move(task)).detach();
}

void Dispatcher::retry_later(Line& line, const Destination& destination, Channel channel, const Refusal& refusal) {
  const Instant now = io::boottime_now();
  rate_limits_[destination.url].note_refusal(refusal, steady_now_ms());
  if (channel == Channel::dangers) danger_limits_[destination.url].note_refusal(refusal, steady_now_ms());
  const RateLimit& limit = (channel == Channel::dangers ? danger_limits_ : rate_limits_)[destination.url];
  const bool shortens = refusal.cause == Refusal::Cause::content && !std::exchange(line.brief, true);
  line.failures = std::min(line.failures + 1, 5);
  const Duration usual = std::clamp(Duration{config_.alert_after.value() / 5}, seconds(1), seconds(60));
  const Duration pause = shortens                  ? message_pause
                         : carries_alarms(channel) ? std::min(usual, seconds(1 << (line.failures - 1)))
                                                   : usual;
  const std::int64_t asked_ms = limit.wait_ms(steady_now_ms());
  LOG(warning, "{}; retrying in {} s{}", refusal.what, (std::max(to_millis(pause), asked_ms) + 500) / 1000,
      line.brief ? " with only the title and the link" : "");
  line.failure = refusal.what + (asked_ms > 0 ? fmt::format(" (it gets a pause of {})", duration_text(asked_ms)) : "");
  line.free_at = now + pause;
  line.repost_at = std::min(line.repost_at, now);
  line.taken = nullptr;
}

void Dispatcher::finish(Line& line, const Destination& destination, Channel channel) {
  const Delivery sent = line.sending.get();
  line.arrived = !sent.refusal;
  if (sent.refusal) return retry_later(line, destination, channel, *sent.refusal);
  note_arrival(line, destination, channel, line.title, sent);
}

void Dispatcher::note_arrival(Line& line, const Destination& destination, Channel channel, const std::string& title,
                              const Delivery& sent) {
  line.failure.clear();
  line.failures = 0;
  line.brief = false;
  rate_limits_[destination.url].note_success();
  danger_limits_[destination.url].note_success();
  // The title of an alarm names a device, which does not belong in a log.
  if (!title.empty())
    LOG(info, "sent to {}: {}", destination.name(), carries_alarms(channel) ? "news of alarms" : title);
  board_.messages.add();
  refusals_[destination.audience.id] = sent.problem;
  if (!sent.problem.empty()) LOG(warning, "{}", sent.problem);
}

// A destination has one cursor. So after a mail has failed, the next one also repeats those that began meanwhile.
void Dispatcher::collect_slow_answers(Line& line, const Destination& destination, Channel channel) {
  for (auto mail = line.unmarked.begin(); mail != line.unmarked.end(); ++mail) {
    if (!has_answer(mail->answer)) continue;
    const Delivery sent = mail->answer.get();
    if (!sent.refusal) {
      note_arrival(line, destination, channel, mail->title, sent);
      continue;
    }
    line.unmarked.erase(mail, line.unmarked.end());
    line.sending = {};
    return retry_later(line, destination, channel, *sent.refusal);
  }
}

void Dispatcher::collect(Journal& journal, Channel channel) {
  for (const Destination& destination : config_.destinations) {
    Line& line = line_of(destination, channel);
    collect_slow_answers(line, destination, channel);
    if (has_answer(line.sending)) finish(line, destination, channel);
    // A digest stays due until it is marked.
    const bool is_slow = line.sending.valid() && channel != Channel::digest &&
                         line.handed_over_at->load() <= io::boottime_now() + Duration{-slow_answer_after.value()};
    if (std::exchange(line.arrived, false) || is_slow) {
      if (destination.reaches_people()) line.allowance.spend(line.danger_sites, steady_now_ms());
      line.unmarked.push_back({std::move(line.sending), line.title, std::exchange(line.taken, nullptr), line.last_id});
    }
    for (; !line.unmarked.empty() && !line.unmarked.front().answer.valid(); line.unmarked.pop_front())
      line.unmarked.front().taken(journal);
  }
}

void Dispatcher::Line::note_no_news(Journal& journal, const Audience& audience, Part part) {
  if (unmarked.empty()) journal.mark_sent(audience, journal.last_id(), part);
  brief = false;
  failure.clear();  // nothing waits for it any more, so no success would clear this
}

void Dispatcher::send_news_to(const Destination& destination, Journal& journal, Channel channel) {
  Line& line = line_of(destination, channel);
  const Audience& audience = destination.audience;
  if (!is_free(line, destination, channel)) return;
  // A service near its limit takes one message and refuses the next, so nothing may race a danger. During an outage
  // nothing collects that danger's answer.
  if (audience.people && channel != Channel::outage && line_of(destination, Channel::dangers).sending.valid()) return;
  const Part part = part_on(channel);
  News news = journal.news_for(audience, part, line.last_unmarked_id());
  if (audience.people) news.first_dangers = line.allowance.first_dangers_in(news, steady_now_ms());
  if (news.first_dangers.empty() && !line.allowance.has_room(steady_now_ms())) return;
  const bool keeps_state = destination.format == Format::alertmanager;
  // A fault that has only gained its site is not over.
  if (!keeps_state) std::erase_if(news.resolved, [](const Notice& notice) { return notice.ended_by == "site"; });
  const bool changed = !news.empty();
  // What is repeated must not keep the news from a receiver that has refused all of it together.
  if (keeps_state && io::boottime_now() >= line.repost_at && !(line.brief && changed)) {
    news.opened = journal.open_for(audience, part);
    line.ends.add_to(news, steady_now_ms());
    line.repost_at = io::boottime_now() + repost_period;
  }
  if (news.empty()) return line.note_no_news(journal, audience, part);
  const Sender sender = config_.sender();
  News told = keeps_state ? news : News{};
  Message message = carries_alarms(channel) ? alarm_message(std::move(news), sender, audience)
                                            : fault_message(std::move(news), sender, audience);
  if (!changed) message.title.clear();
  line.last_id = journal.last_id();
  start(line, destination, std::move(message),
        [&line, &audience, part, id = journal.last_id(), taken = std::move(told)](Journal& its) {
          its.mark_sent(audience, id, part);
          line.ends.note_sent(taken, steady_now_ms());
        });
}

void Dispatcher::send_news(Journal& journal, Channel channel) {
  for (const Destination& destination : config_.destinations) send_news_to(destination, journal, channel);
}

void Dispatcher::send_digests(Journal& journal, const Digests& digests, const DigestSources& sources) {
  collect(journal, Channel::digest);
  for (const Destination& destination : config_.destinations) {
    Line& line = line_of(destination, Channel::digest);
    const auto found = digests.find(destination.audience.id);
    if (found == digests.end() || !is_free(line, destination, Channel::digest)) continue;
    const Audience& audience = destination.audience;
    const Sender sender = config_.sender();
    Digest digest;
    if (is_digest_due(journal, audience, found->second, to_millis(config_.alert_after),
                      {steady_now_ms(), sender.now_ms})) {
      digest = found->second;
      complete_digest(digest, audience, sources, sender.now_ms);
    }
    if (digest.empty()) {
      line.failure.clear();
      continue;
    }
    start(line, destination, digest_message(digest, sender, audience),
          [&audience, digest, at_ms = sender.now_ms](Journal& its) { note_digest_sent(its, audience, digest, at_ms); });
  }
}

void Dispatcher::note_marks_stored() {
  board_.has_unmarked_messages = std::ranges::any_of(
      lines_, [](const auto& entry) { return entry.second.taken || !entry.second.unmarked.empty(); });
}

bool Dispatcher::is_sending() const {
  return std::ranges::any_of(lines_, [](const auto& entry) {
    return lacks_answer(entry.second.sending) ||
           std::ranges::any_of(entry.second.unmarked, lacks_answer, &Unmarked::answer);
  });
}

std::vector<std::string> Dispatcher::failures() const {
  std::vector<std::string> all;
  for (const auto& [name, line] : lines_) add_once(all, line.failure);
  return all;
}

std::vector<std::string> Dispatcher::refusals() const {
  std::vector<std::string> all;
  for (const auto& [id, refusal] : refusals_) add_once(all, refusal);
  return all;
}

std::vector<Finding> Dispatcher::long_pauses() const {
  std::vector<Finding> all;
  for (const Destination& destination : config_.destinations) {
    const auto limit = rate_limits_.find(destination.url);
    if (limit == rate_limits_.end() || !limit->second.is_long(steady_now_ms())) continue;
    all.push_back({std::string(long_pause_kind), destination.host,
                   "it has asked for a pause of " + duration_text(limit->second.wait_ms(steady_now_ms())), unknown,
                   destination.audience.pause_cause()});
  }
  return all;
}

void Dispatcher::stand_by() {
  std::erase_if(lines_, [](const auto& entry) { return entry.first.second != Channel::outage; });
}

}  // namespace edgelog::ops::watch
