#include "edge-agent/adapters/site_coverage.h"

#include <fmt/core.h>

#include <utility>

#include "common/io/process.h"

namespace edgelog::agent {
namespace {

namespace unheard = fleet::unheard_reason;

constexpr Duration stall_min = seconds(10), first_connection_within = seconds(3);
// Devices discard messages until they have connected again, which esp-mqtt tries every ten seconds. The agent sees
// them return to its own port, but not to another server.
constexpr Duration devices_return_within = seconds(60), unseen_devices_return_in = seconds(12);
constexpr Duration login_grace = seconds(-5);     // An HTTP client gets three to answer a challenge.
constexpr Duration before_arrival = seconds(-2);  // A message that finds no room was made somewhat earlier.
// A gateway asks for a report until the log has it.
constexpr Duration page_is_stored_after = seconds(600);

InputCoverage::Start start_of_coverage(const Driver& driver, const InputRows& rows) {
  InputNotes notes;
  for (const NotesRow& row : rows.notes)
    if (row.input == coverage_notes) notes.apply(row.entries);
  const LastRun& last = driver.last_run();
  return {.note = std::string(notes.find("record")),
          .openings = last.openings,
          .last_event = last.last_event,
          .gaps = last.gaps,
          .was_damaged = last.was_damaged,
          .fresh_id = fmt::format("{:08x}", io::random_seed() >> 32),
          .note_interval = seconds(driver.on_flash() ? 300 : 60)};
}

}  // namespace

SiteCoverage::SiteCoverage(Driver& driver, const InputRows& rows)
    : driver_(driver),
      started_(now()),
      coverage_(start_of_coverage(driver, rows), started_),
      looked_at_(started_),
      page_changed_at_(started_) {
  store();
}

void SiteCoverage::watch(const std::string& input, MqttInput& subscriber) {
  Watched& watched = inputs_[input];
  if (const auto drop = subscriber.queue().attribute_drop(now(), stopping_); drop && drop->is_certain)
    coverage_.lost(input, fleet::missed_reason::queue_overflow, drop->from, drop->until, drop->count);
  else if (drop)
    coverage_.unheard(input, unheard::server_dropped, {drop->from.value_or(started_), drop->until});
  if (const auto since = subscriber.deaf_since()) coverage_.unheard(input, unheard::withheld, {*since, now()});
  if (const auto outage = subscriber.take_outage()) {
    const Instant until = std::min(outage->until, now());
    const bool is_start = !watched.has_connected && until - outage->from < first_connection_within;
    if (is_start && outage->from < started_ + first_connection_within) coverage_.returned(until);
    if (!is_start && !stopping_) coverage_.unheard(input, unheard::disconnected, {outage->from, until});
    if (outage->lost_session) coverage_.unheard(input, unheard::session_lost, {outage->from, until});
    if (outage->until == never) return;
    watched.has_connected = true;
    // After a power cut the server has started again too.
    if (!is_start || outage->lost_session || coverage_.follows_power_cut()) watched.back_at = until;
  }
  if (!watched.back_at) return;
  const Instant all_back = *watched.back_at + unseen_devices_return_in;
  coverage_.unheard(input, unheard::disconnected, {*watched.back_at, std::min(all_back, now())});
  if (now() >= all_back) watched.back_at.reset();
}

void SiteCoverage::watch_logins(const std::string& input, std::uint64_t wrong) {
  if (std::exchange(inputs_[input].wrong_logins, wrong) != wrong)
    coverage_.unheard(input, unheard::wrong_login, {std::max(started_, looked_at_ + login_grace), now()});
}

void SiteCoverage::watch(const std::string& input, const MqttProxy& proxy) {
  if (const Counter* wrong = proxy.wrong_logins()) watch_logins(input, wrong->value());
  Watched& watched = inputs_[input];
  const std::uint64_t refused = proxy.counts().refused.value();
  if (std::exchange(watched.refused, refused) != refused)
    coverage_.unheard(input, unheard::turned_away, since_last_look());
  const std::uint64_t missed_wills = proxy.counts().missed_wills.value();
  if (std::exchange(watched.missed_wills, missed_wills) != missed_wills)
    coverage_.unheard(input, unheard::disconnected, since_last_look());
  const std::int64_t connections = proxy.counts().connections.value();
  const std::int64_t before = std::exchange(watched.connections, connections);
  const std::uint64_t cut_off = proxy.counts().cut_off.value() - watched.cut_off;
  watched.cut_off += cut_off;
  // A server that restarts ends all connections, and may be back before a device tries again.
  if (proxy.lacks_server() || (cut_off > 0 && std::cmp_greater_equal(2 * cut_off, before))) {
    const bool goes_on =
        watched.back_at && watched.connections_max == 0 && now() <= *watched.back_at + devices_return_within;
    coverage_.unheard(input, unheard::disconnected,
                      {goes_on ? watched.back_at.value_or(looked_at_) : looked_at_, now()});
    watched.back_at = now();
    watched.connections_max = 0;
    return;
  }
  if (connections <= watched.connections_max || now() > watched.back_at.value_or(started_) + devices_return_within)
    return;
  watched.connections_max = connections;
  if (watched.back_at)
    coverage_.unheard(input, unheard::disconnected, {*watched.back_at, now()});
  else
    coverage_.returned(now());
}

void SiteCoverage::watch(const std::string& input, const HttpInput& http) {
  watch_logins(input, http.wrong_logins().value());
  const std::uint64_t refused = http.turned_away().value();
  if (std::exchange(inputs_[input].refused, refused) != refused)
    coverage_.unheard(input, unheard::turned_away, since_last_look());
}

void SiteCoverage::watch(const std::string& input, const SocketInput& socket) {
  Watched& watched = inputs_[input];
  if (!socket.waits_for_room()) watched.had_room_at = now();
  const bool gives_up = stopping_ && socket.waits_for_room() && !driver_.core().is_busy();
  if (gives_up && !std::exchange(watched.has_lost, true))
    coverage_.lost(input, fleet::missed_reason::unread, watched.had_room_at.value_or(started_), now(), 0);
}

void SiteCoverage::hub_is_down(const std::string& input, Instant since) {
  coverage_.unheard(input, unheard::hub_down, {since, now()});
}

void SiteCoverage::nothing_fits(const std::string& input, Instant since) {
  coverage_.unheard(input, unheard::unmapped, {since, now()});
}

void SiteCoverage::tend() {
  if (looked_at_ == started_) coverage_.returned(now());  // The ports are open now.
  if (now() - looked_at_ >= stall_min) coverage_.unheard("", unheard::stalled, since_last_look());
  if (std::exchange(held_up_, driver_.held_up()) != driver_.held_up() || driver_.commit_fails())
    coverage_.unheard("", unheard::no_room, {std::max(started_, looked_at_ + before_arrival), now()});
  looked_at_ = now();
  date();
  // Notes must not pile up behind a commit that fails.
  if (driver_.commit_fails() || !coverage_.is_note_due(now(), driver_.core().counts().events_taken != events_noted_))
    return;
  store();
  driver_.wake();
}

void SiteCoverage::stop() {
  stopping_ = true;
  coverage_.stop(now());
}

void SiteCoverage::date() {
  const Moment moment = driver_.now();
  if (const auto time = driver_.core().true_time(moment)) coverage_.date(moment.now, *time);
}

void SiteCoverage::store() {
  for (Gap& gap : coverage_.take_gaps()) driver_.add_gap(std::move(gap));
  driver_.keep_notes({coverage_notes, InputNotes::entry("record", coverage_.note(now())), true});
  events_noted_ = driver_.core().counts().events_taken;
}

const std::string& SiteCoverage::page(bool connected) {
  date();
  if (connected && now() - page_changed_at_ >= page_is_stored_after) coverage_.turn_page(now());
  const auto present = coverage_.page(now());
  std::string text = present ? fleet::encode(*present) : "";
  if (!connected || text != page_) page_changed_at_ = now();
  page_ = std::move(text);
  return page_;
}

}  // namespace edgelog::agent
