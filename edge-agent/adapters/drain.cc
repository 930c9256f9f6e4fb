#include "edge-agent/adapters/drain.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"

namespace edgelog::agent {
namespace {
constexpr Duration check_period = milliseconds(50), progress_period = seconds(5);
}

Drain::Drain(io::Loop& loop, const Driver& driver, const MqttUplink& uplink, const StdinInput& input, Duration timeout,
             std::function<void()> done)
    : driver_(driver),
      uplink_(uplink),
      input_(input),
      timeout_(timeout),
      done_(std::move(done)),
      alarm_(loop, [this] { check(); }),
      next_progress_(io::boottime_now() + progress_period) {
  alarm_.wake_at(io::boottime_now());
}

std::uint64_t Drain::missing() const {
  std::int64_t events = 0;
  for (const auto& stream : driver_.core().status()) events += stream.state.newest - stream.state.oldest;
  return static_cast<std::uint64_t>(events);
}

std::string Drain::problem() const {
  if (driver_.disk_full()) return "the disk is full";
  if (!uplink_.trouble().empty()) return "uplink: " + uplink_.trouble();
  for (const auto& stream : driver_.core().status())
    if (!stream.waits_for.empty()) return "stream " + stream.state.topic + ": " + stream.waits_for;
  return {};
}

void Drain::begin() {
  const Instant now = io::boottime_now();
  reading_ = false;
  give_up_ = now + timeout_;
  next_progress_ = now + seconds(1);
  check();
}

void Drain::check() {
  if (!done_) return;
  const Instant now = io::boottime_now();
  const bool stuck =
      std::exchange(checked_, input_.tally()) == input_.tally() && (input_.waits() || driver_.disk_full());
  if (reading_) give_up_ = stuck && timeout_.value() > 0 ? std::min(give_up_, now + timeout_) : never;
  if ((!reading_ && missing() == 0) || now >= give_up_) {
    why_ = problem();
    return std::exchange(done_, nullptr)();
  }
  if (now >= next_progress_) {
    report_progress();
    reported_ = checked_;
    next_progress_ = now + progress_period;
  }
  alarm_.wake_at(now + (reading_ ? seconds(1) : check_period));
}

void Drain::report_progress() const {
  const std::string why = problem().empty() ? "" : "; " + problem();
  if (!reading_)
    LOG(info, "waiting until the log has all events: {} to go{}", missing(), why);
  else if (input_.waits() && reported_ == checked_)
    LOG(warning, "stdin: waiting for room in the local log after {} events{}", checked_.stored, why);
  else if (reported_ != checked_)
    LOG(info, "stdin: {} events so far{}", checked_.stored, why);
}

bool Drain::report() const {
  const bool read = input_.report() && !input_.failed(), waited = timeout_.value() > 0;
  const std::uint64_t events = missing(), dropped = driver_.core().counts().events_dropped;
  const Tally& tally = input_.tally();
  if (events > 0)
    LOG(warning, "the log does not have {} events yet; they are stored here and sent when the agent runs again{}{}",
        events, waited ? "" : " (--drain 5m waits for them)", !waited || why_.empty() ? "" : ". " + why_);
  if (tally.repeated > 0)
    LOG(warning,
        "the mapping {} takes the field \"{}\" for a sequence number and left out {} repeats; the mapping json "
        "stores every message",
        input_.intake().mapping().name, input_.intake().mapping().source.number, tally.repeated);

  // The core also counts events that it had stored and dropped later.
  const std::uint64_t stored = std::max(tally.stored + tally.dropped, dropped) - dropped;
  std::string counts = fmt::format("stdin: {} stored, {} repeated, {} refused, {} dropped", stored, tally.repeated,
                                   tally.refused, dropped);
  if (tally.ignored > 0) counts += fmt::format(", {} ignored", tally.ignored);
  const bool went_back = driver_.core().counts().losses_of_log > 0;
  if (went_back) counts += "; the cloud's log lost events that it had acknowledged";
  if (read && tally.refused == 0 && dropped == 0 && !went_back && (events == 0 || !waited)) {
    LOG(info, "{}{}", counts, waited ? "; the log has all events" : "");
    return true;
  }
  if (tally.refused > 0 && input_.intake().options().dead_letters) counts += "; see the topic edgelog.dead-letters";
  if (dropped > 0 || went_back) counts += "; see the topic edgelog.gaps";
  if (!read && !driver_.core().all_durable()) counts += "; the last of them did not reach the disk";
  LOG(error, "{}; the import is incomplete", counts);
  return false;
}

}  // namespace edgelog::agent
