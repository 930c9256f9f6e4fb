#include "edge-agent/upgrade/delivery.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace edgelog::upgrade {
namespace {

constexpr Duration stall_min = seconds(10);

// A thin link, a full disk and an old certificate are no faults of a version.
bool is_of_program(const std::string& subject) {
  return subject.starts_with("input ") || subject.starts_with("mapping ") || subject.starts_with("stream ") ||
         subject == "order" || subject == "commands";
}

}  // namespace

bool Delivery::is_new(const std::string& subject) const {
  return trial_ && std::ranges::find(trial_->problems, subject) == trial_->problems.end();
}

// Outside a trial events may linger for minutes, so only those count that were sent.
bool Delivery::is_due(const Stream& stream) const {
  return trial_ ? stream.has_backlog && is_new("stream " + stream.topic) : stream.awaits_answer;
}

// If a steady input is silent under the former version too, its devices are at fault.
std::string Delivery::problem_of_inputs(const Seen& seen) const {
  const auto named = [](const std::vector<InputFigures>& all, const std::string& name) {
    const auto found = std::ranges::find(all, name, &InputFigures::name);
    return found == all.end() ? InputFigures{} : *found;
  };
  for (const InputFigures& input : seen.inputs)
    if (is_new("mapping of input " + input.name) && refuses_more(input, named(before_, input.name)))
      return fmt::format("input {}: it has refused {} of {} messages", input.name, input.refused,
                         input.mapped + input.refused);
  for (const InputFigures& before : before_)
    if (const InputFigures now = named(seen.inputs, before.name);
        before.steady && now.mapped == 0 && (trial_ || !now.name.empty()))
      return fmt::format("input {}: it has made no event, although it did so steadily before", before.name);
  return {};
}

bool Delivery::is_of_link(std::string_view problem) {
  return problem.starts_with("uplink: ") || problem.starts_with("no gateway ") || problem.starts_with("stream ");
}

std::string Delivery::problem(Instant now, const Seen& seen) {
  taken_.observe(now, seen.taken);
  history_.observe(now, seen.inputs);
  const auto due = std::ranges::find_if(seen.streams, [this](const Stream& stream) { return is_due(stream); });
  if (std::exchange(acknowledged_, seen.acknowledged) != seen.acknowledged || due == seen.streams.end())
    progressed_at_ = now;
  for (const auto& [subject, text] : seen.problems)
    if (subject == "uplink" || (is_of_program(subject) && is_new(subject))) return subject + ": " + text;
  if (!seen.answered) return "no gateway has answered";
  if (std::string why = problem_of_inputs(seen); !why.empty()) return why;
  if (expects_events_ && seen.taken == 0) return "its inputs have taken no event, although they did so steadily before";
  const Duration stall = std::max(stall_min, Duration{trial_ ? trial_->trial.value() / 2 : 0});
  if (due != seen.streams.end() && (seen.acknowledged == 0 || now - progressed_at_ >= stall))
    return "stream " + due->topic + ": its events are not acknowledged";
  return {};
}

}  // namespace edgelog::upgrade
