// Logins and sessions. own_server_delivery.cc has the messages that go to devices.
#include "edge-agent/adapters/inputs/own_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/sasl/scram.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "edge-agent/mapping/mapping_secrets.h"

namespace edgelog::agent {
namespace {

constexpr Duration login_timeout = seconds(45), rival_returns_within = seconds(300);
constexpr std::size_t connect_bytes_max = 64 << 10;
// While all connections without a login together hold more than the first, each may hold only the second.
constexpr std::size_t strangers_bytes_max = 4 << 20, modest_stranger_bytes = 4 << 10;
constexpr std::uint8_t bad_user_or_password = 0x86;  // MQTT 5, 3.2.2.2

// A client's text as it may stand in a log line.
std::string printable_beginning(std::string_view said) {
  said = said.substr(0, 128);
  std::string shown(said.substr(0, text::valid_utf8(said)));
  std::ranges::replace_if(shown, [](char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; }, '?');
  return shown;
}

std::string shared_id_note(std::string_view examples) {
  return fmt::format(
      "devices that share a client id keep disconnecting each other, and may lose events; give each an id of its own: "
      "{}",
      examples);
}

}  // namespace

OwnServer::OwnServer(const OwnServerOptions& options, Ports ports)
    : ports_(std::move(ports)),
      notes_name_(ports_.intake.options().identity + "/sessions"),
      spare_id_prefix_("auto-" + text::hex(sasl::random_bytes(6))),
      logins_(ports_.loop, options.users_file,
              [this](std::uint64_t connection, const std::string& hash) { finish_login(connection, hash); }),
      strangers_({.connections_max = options.strangers_max,
                  .connections_per_host_max = options.strangers_max,
                  .timeout = login_timeout}) {}

void OwnServer::restore(const InputRows& rows) {
  for (const NotesRow& row : rows.notes)
    if (row.input == notes_name_) notes_.apply(row.entries);
  sessions_.restore(notes_, io::boottime_now());
}

void OwnServer::tend(Instant now) {
  while (const auto late = strangers_.overdue(now))
    dismiss(late->value(), mqtt::reason::server_busy, "waited 45 s for the check of its login, behind other ones");
  if (logins_.poll_settled_change())
    for (const auto& [connection, client] : clients_)
      if (!client.hash.empty() && !logins_.has(std::string(*client.session.hello().user), client.hash))
        dismiss(connection, mqtt::reason::not_authorised, "has a login that was removed or changed");
  sessions_.expire(now);
  store_sessions();
  const bool missed = sessions_.missed().has_value();
  if (!std::exchange(warned_of_missed_, missed) && missed)
    LOG(warning, "input {}: {}", ports_.intake.options().input, missed_note());
  refusals_.expire(now);
  shared_ids_.expire(now);
}

std::string OwnServer::missed_note() const {
  const DeviceSessions::Missed& missed = *sessions_.missed();
  const bool secret = names_a_secret(ports_.intake.mapping().secrets, missed.topic);
  return fmt::format(
      "client \"{}\" subscribes to {}, which client \"{}\" publishes, but the agent passes nothing between devices. "
      "For that the site needs an MQTT server: install Mosquitto on another port, and name it as this input's `server` "
      "in place of \"none\" (docs/connect/inputs.md)",
      printable_beginning(missed.subscriber), secret ? "a topic" : printable_beginning(missed.topic),
      printable_beginning(missed.publisher));
}

std::vector<std::string> OwnServer::notes() const {
  std::vector<std::string> all;
  if (sessions_.missed()) all.push_back(missed_note());
  if (!refusals_.empty()) all.push_back("logins were refused within the last hour; for example, " + refusals_.text());
  if (!shared_ids_.empty()) all.push_back(shared_id_note(shared_ids_.text()));
  if (sessions_.crowded_out() > 0)
    all.emplace_back(
        "sessions of absent clients were forgotten for want of room; a client that makes up a new id for each "
        "connection should ask for a clean session");
  return all;
}

// ---- logging in

void OwnServer::opened(std::uint64_t connection, const std::string& address, ProxySession& session) {
  if (const auto oldest = strangers_.to_evict(address, false))
    dismiss(oldest->value(), mqtt::reason::server_busy, "made room, because too many connections have not logged in");
  strangers_.add(ConnectionId{connection}, address, io::boottime_now());
  clients_.emplace(connection, Client{session, address});
}

void OwnServer::limit_memory(std::uint64_t connection) {
  Client& client = clients_.at(connection);
  const ProxySession& session = client.session;
  if (!client.hash.empty() || session.phase() > ProxySession::Phase::introduced) return;
  const std::size_t bytes = session.hello_bytes() + session.input_bytes();
  stranger_bytes_ += bytes;
  stranger_bytes_ -= std::exchange(client.stranger_bytes, bytes);
  if ((session.phase() == ProxySession::Phase::opened ? bytes : session.hello_bytes()) > connect_bytes_max)
    dismiss(connection, mqtt::reason::packet_too_large, "sent a CONNECT of more than 64 KiB");
  else if (bytes > modest_stranger_bytes && stranger_bytes_ > strangers_bytes_max)
    dismiss(connection, mqtt::reason::server_busy, "sent more than there is room for before a login");
}

void OwnServer::forget_stranger(std::uint64_t connection) {
  strangers_.remove(ConnectionId{connection});
  stranger_bytes_ -= std::exchange(clients_.at(connection).stranger_bytes, 0);
}

void OwnServer::dismiss(std::uint64_t connection, std::uint8_t reason, std::string why) {
  forget_stranger(connection);
  logins_.cancel(connection);
  clients_.at(connection).session.dismiss(reason, std::move(why));
  ports_.mark(connection);
}

bool OwnServer::has_logged_in(std::uint64_t connection) {
  Client& client = clients_.at(connection);
  const mqtt::Connect& hello = client.session.hello();
  if (std::exchange(client.checked, true)) {
    // A client may publish behind its CONNECT and leave. Otherwise its check would only delay others.
    if (client.hash.empty() && client.session.device_gone() && client.session.input_bytes() == 0)
      dismiss(connection, mqtt::reason::server_busy, {});
  } else if (auto objection = StandIn::objection_to(hello)) {
    dismiss(connection, objection->reason, std::move(objection->what));
  } else if (!hello.user || !hello.password) {
    turn_away(connection, mqtt::reason::not_authorised, "sent no user name and password, which this input requires");
  } else {
    logins_.check(connection, client.address, {std::string(*hello.user), std::string(as_text(*hello.password))});
  }
  return !client.hash.empty() && client.session.phase() == ProxySession::Phase::introduced;
}

void OwnServer::turn_away(std::uint64_t connection, std::uint8_t reason, const std::string& what) {
  wrong_logins_.add();
  refusals_.add(fmt::format("{} {}", clients_.at(connection).address, what), io::boottime_now());
  dismiss(connection, reason, what);
}

void OwnServer::finish_login(std::uint64_t connection, const std::string& hash) {
  const auto found = clients_.find(connection);
  if (found == clients_.end()) return;
  if (const std::string user(*found->second.session.hello().user); hash.empty())
    return turn_away(connection, bad_user_or_password,
                     logins_.knows(user) ? fmt::format("sent a wrong password for {}", printable_beginning(user))
                                         : "sent an unknown user name");  // which may be a misplaced password
  forget_stranger(connection);
  found->second.hash = hash;
  ports_.mark(connection);
}

// ---- a connection

// One takeover is a device that has lost its network or got a new address. Rivals answer each other at once.
void OwnServer::note(Takeover takeover) {
  const Client& earlier = clients_.at(takeover.earlier);
  Client& later = clients_.at(takeover.later);
  if (earlier.address == later.address) return;
  const Instant now = io::boottime_now();
  later.took_over_at = now;
  if (!earlier.took_over_at || now - *earlier.took_over_at > rival_returns_within) return;
  const std::string example =
      fmt::format("\"{}\" at {} and {}", printable_beginning(later.session.hello().client_id),
                  std::min(earlier.address, later.address), std::max(earlier.address, later.address));
  if (shared_ids_.add(example, now))
    LOG(warning, "input {}: {}", ports_.intake.options().input, shared_id_note(example));
}

void OwnServer::connect(std::uint64_t connection) {
  Client& client = clients_.at(connection);
  client.session.connect(false);
  client.stand_in.emplace(sessions_, connection, client.session.hello(),
                          fmt::format("{}-{}", spare_id_prefix_, connection), io::boottime_now());
}

void OwnServer::exchange(std::uint64_t connection, Instant now, bool congested) {
  Client& client = clients_.at(connection);
  ProxySession& session = client.session;
  client.congested = congested;
  if (!client.stand_in) return;
  StandIn& stand_in = *client.stand_in;
  stand_in.receive(now, session.take_for_server());
  for (const StandIn::Receipt& receipt : stand_in.take_receipts())
    answered(*client.awaited.extract(receipt.id).mapped().command,
             receipt.refused ? CommandFate::refused_by_device : CommandFate::acknowledged);
  const bool changed = store_sessions();
  if (stand_in.take_session_answered() && (changed || sessions_.is_stored(connection)))
    client.held_for_round = sessions_round_;
  if (client.held_for_round > durable_round_) return void(held_.insert(connection));  // P7
  const Buffer answers = stand_in.take_answers();
  if (!answers.empty()) session.from_server(now, answers);
  if (auto objection = stand_in.take_objection()) dismiss(connection, objection->reason, std::move(objection->what));
  // The answers may let the session go on.
  if (!answers.empty()) ports_.mark(connection);
}

std::size_t OwnServer::held_bytes(std::uint64_t connection) const {
  const auto& stand_in = clients_.at(connection).stand_in;
  return stand_in ? stand_in->answer_bytes() : 0;
}

void OwnServer::closed(std::uint64_t connection) {
  for (const auto& [id, awaited] : clients_.at(connection).awaited) answered(*awaited.command, CommandFate::unknown);
  forget_stranger(connection);
  logins_.cancel(connection);
  sessions_.close(connection, io::boottime_now());
  held_.erase(connection);
  clients_.erase(connection);
}

// ---- the log

bool OwnServer::store_sessions() {
  std::string entries = sessions_.take_changes();
  if (entries.empty()) return false;
  notes_.apply(entries);
  ports_.driver.keep_notes({notes_name_, std::move(entries)});
  if (auto all = notes_.take_compacted()) ports_.driver.keep_notes({notes_name_, std::move(*all), true});
  sessions_round_ = ports_.store.commit_soon();
  return true;
}

void OwnServer::durable(std::uint64_t round) {
  durable_round_ = std::max(durable_round_, round);
  for (const std::uint64_t connection : std::exchange(held_, {})) ports_.mark(connection);
}

}  // namespace edgelog::agent
