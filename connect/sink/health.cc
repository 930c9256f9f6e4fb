#include "connect/sink/health.h"

#include <algorithm>
#include <utility>

namespace edgelog::connect {
namespace {

constexpr Duration ask_every = seconds(1), quiet_max = seconds(10), look_pause_max = seconds(60);

}  // namespace

Health::Health(LogReader& reader, Report& report, Clock clock)
    : reader_(reader), report_(report), clock_(std::move(clock)), worked_(clock_()), moved_(worked_) {}

void Health::worked(bool good) {
  if (good) worked_ = clock_();
  report_.waiting.set((clock_() - worked_).value() / seconds(1).value());
}

void Health::idle(const std::string& topic) {
  if (!reader_.assigned().empty()) return worked(false);
  // Nothing is read that could show that the log is back, so that a standby has to ask.
  if (reader_.joined() && !reader_.problem().empty() && clock_() - asked_ >= ask_every) {
    asked_ = clock_();
    static_cast<void>(reader_.ends({topic, 0}));
  }
  const std::string problem = reader_.problem();
  if (problem.empty() && !reader_.joined()) return;
  worked(problem.empty());
  if (problem.empty())
    report_.state("standby", "no partitions are assigned to this worker");
  else
    report_.state("waiting", problem);
}

// On a quiet topic no record shows that the log is gone or back, so this asks.
std::string Health::why_stuck() {
  if (std::exchange(positions_, reader_.positions()) != reader_.positions()) moved_ = clock_();
  const std::string problem = reader_.problem();
  const bool quiet = clock_() - moved_ >= quiet_max;
  if (problem.empty() && !quiet) return {};
  const bool behind = reader_.lag() > 0;
  const auto at_end = reader_.at_end();
  if (!at_end) return at_end.error().what;
  if (*at_end && !behind) moved_ = clock_();
  if (*at_end) return behind && quiet ? "records wait behind a producer's open transaction" : "";
  if (!problem.empty()) fetch_problem_ = problem;
  // After a long write, the first look can find a record that has only just arrived.
  if (behind_since_ == never || behind_since_ < moved_) behind_since_ = clock_();
  const bool stuck = clock_() - moved_ >= seconds(15) && clock_() - behind_since_ >= seconds(5);
  return stuck ? "the log has records that cannot be fetched. " + fetch_problem_ : "";
}

void Health::busy() {
  report_.state(forbidden_.empty() ? "running" : "waiting", forbidden_.empty() ? remark() : forbidden_);
}

// On a quiet log each question waits half a second behind a fetch. A long look is followed by a long pause.
void Health::look_for(const std::vector<std::string>& topics) {
  const Instant began = clock_();
  if (began < next_look_) return;
  ask_for_unread(topics);
  next_look_ = began + std::clamp(Duration{10 * (clock_() - began).value()}, quiet_max, look_pause_max);
}

// A reader without a group has positions, but no assignment.
bool Health::reads(const std::string& topic) const {
  const auto position = reader_.positions().lower_bound({topic, 0});
  return (position != reader_.positions().end() && position->first.topic == topic) ||
         std::ranges::count(reader_.assigned(), topic, &Place::topic) > 0;
}

void Health::ask_for_unread(const std::vector<std::string>& topics) {
  std::string absent, forbidden;
  for (const std::string& topic : topics) {
    if (reads(topic)) continue;
    const auto places = reader_.partitions(topic);
    if (places) continue;
    if (places.error().code == Code::timeout) return;  // why_stuck() reports that, and the last findings stand
    (places.error().code == Code::not_found ? absent : forbidden) = places.error().what;
  }
  absent_ = std::move(absent);
  forbidden_ = std::move(forbidden);
}

void Health::running(const std::string& stopped, const std::string& note) {
  report_.lag.set(reader_.lag());
  const std::string stuck = forbidden_.empty() ? why_stuck() : forbidden_;
  worked(stopped.empty() && stuck.empty());
  if (stopped.empty())
    report_.state(stuck.empty() ? "running" : "waiting", !stuck.empty() ? stuck : note.empty() ? remark() : note);
  else
    report_.state("stopped", stopped);
}

}  // namespace edgelog::connect
