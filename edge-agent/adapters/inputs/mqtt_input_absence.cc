// What a subscriber knows about the time in which it did not read its server's queue.
#include <algorithm>
#include <utility>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "edge-agent/adapters/inputs/mqtt_input.h"
#include "edge-agent/mapping/topic_filters.h"

namespace edgelog::agent {
namespace {

constexpr std::string_view uptime_topic = "$SYS/broker/uptime";  // "17 seconds"
constexpr std::int64_t on_its_way_ms = 2000;

mqtt::SessionOptions::Filter uptime_filter() {
  return {std::string(uptime_topic), mqtt::Qos::at_most_once, true, true};
}

bool asks_for_uptime(const std::vector<std::string>& filters) {
  return std::ranges::any_of(filters, [](const std::string& filter) { return filter_covers(filter, uptime_topic); });
}

}  // namespace

// Without a note, the input was up to date until the power failed. A quiet site's last event may be of last night.
void MqttInput::restore_absence(const InputNotes& place, WallMillis alive) {
  const auto read = text::to_number<std::int64_t>(place.find("read"));
  read_until_ = WallMillis{read.value_or(std::max(driver_.last_run().last_event, alive).value())};
  former_qos_ = place.find("qos");
  if (read && former_qos_ == "1" && !asks_for_uptime(filters_)) restart_.begin(read_until_);
  date_absence(received_at_);
}

// It counts as long until the agent has learnt the time.
void MqttInput::date_absence(Instant now) {
  const auto time = driver_.core().true_time(driver_.now());
  const std::int64_t long_ms = to_millis(QueueAge::tolerated);
  const std::int64_t away_ms =
      time ? std::clamp<std::int64_t>(time->value() - read_until_.value(), 0, long_ms) : long_ms;
  is_absence_undated_ = !time;
  queue_age_.emptied();
  queue_age_.waited(now + milliseconds(-away_ms), now);
}

bool MqttInput::is_behind() const {
  return !has_session_ || awaits_snapshots_ || (session_.blocked() && !waits_for_commit_) || queue_age_.has_queue();
}

void MqttInput::review_absence(Instant now) {
  const auto time = driver_.core().true_time(driver_.now());
  if (time && std::exchange(is_absence_undated_, false) && queue_age_.has_queue()) date_absence(now);
  if (time && !is_behind() && !stopping_) read_until_ = WallMillis{time->value() - to_millis(now - received_at_)};
  note_place();
  restart_.review(now, time);
  const bool wanted = restart_.wants_uptime() && !stopping_;
  if (std::exchange(reads_uptime_, wanted) == wanted) return;
  if (wanted)
    session_.subscribe(uptime_filter());
  else
    session_.unsubscribe(std::string(uptime_topic));
}

bool MqttInput::take_uptime(const mqtt::Publish& packet) {
  if (packet.topic != uptime_topic || asks_for_uptime(filters_)) return false;
  std::string_view payload = as_text(packet.payload);
  const auto uptime_s = text::to_number<std::int64_t>(text::take_until(payload, ' '));
  if (uptime_s && !packet.retain) restart_.observe_uptime(io::boottime_now(), *uptime_s);
  // A run that was killed has left it in the session, which takes back only what it knows of.
  if (!std::exchange(reads_uptime_, true)) session_.subscribe(uptime_filter());
  return true;
}

// A later snapshot is of a topic that the input has not read before.
WallMillis MqttInput::earliest_time(Arrival arrival) const {
  return WallMillis{arrival != Arrival::snapshot || awaits_snapshots_ ? read_until_.value() - on_its_way_ms : -1};
}

void MqttInput::note_qos(mqtt::Qos qos) {
  least_qos_ = qos == mqtt::Qos::at_most_once || least_qos_ == "0" ? "0" : "1";
  if (least_qos_ == "0") restart_.doubt();
}

void MqttInput::note_place() {
  std::string place;
  if (const std::string awaited = copies_.awaited(); !awaited.empty() && last_acknowledged_was_stored_)
    place += InputNotes::entry("copies", awaited);
  if (read_until_.value() > 0 && (stopping_ || is_behind()))
    place += InputNotes::entry("read", std::to_string(read_until_.value()));
  if (doubles_.count > 0) place += InputNotes::entry("doubles", doubles_.encoded());
  if (stopping_) place += InputNotes::entry("qos", least_qos_.empty() ? former_qos_ : least_qos_);
  if (place == place_) return;
  place_ = place;
  driver_.keep_notes({place_name_, std::move(place), true});
}

}  // namespace edgelog::agent
