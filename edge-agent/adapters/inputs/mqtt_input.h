#pragma once
// An input that subscribes at the site's MQTT server, with a session that the server keeps while the agent is away. A
// message is acknowledged once it is durable in the agent's log, and where there is no room for it, the server keeps
// it. A device with a ring also gets a confirmation on its own topic. docs/connect/inputs.md says what may be lost.
// Loop thread.
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/metrics.h"
#include "common/mqtt/io/session_link.h"
#include "edge-agent/adapters/inputs/held_resends.h"
#include "edge-agent/adapters/inputs/message_copies.h"
#include "edge-agent/adapters/inputs/queue_age.h"
#include "edge-agent/adapters/inputs/restart_check.h"
#include "edge-agent/adapters/inputs/seen_snapshots.h"
#include "edge-agent/adapters/inputs/session_notes.h"
#include "edge-agent/adapters/inputs/window_guess.h"
#include "edge-agent/agent/intake.h"
#include "edge-agent/agent/server_queue.h"
#include "edge-agent/agent/stored_packets.h"

namespace edgelog::agent {

struct MqttInputOptions {
  io::MqttOptions server;
  std::vector<std::string> filters;  // empty: those of the mapping
  Duration session_expiry = seconds(mqtt::never_expires);
};

class MqttInput : public Inlet {
 public:
  MqttInput(io::Loop& loop, MqttInputOptions options, SessionNotes& notes, Intake& intake, Driver& driver);
  ~MqttInput() override;
  void restore(const InputRows& rows);
  void start();
  void stop();  // takes nothing more; what was taken is still acknowledged
  bool all_acknowledged() const { return session_.unacknowledged() == 0; }
  void tend();  // after stop(), ends the connection once all is acknowledged
  bool connected() const { return session_.accepted() || link_.leaving(); }
  // Changes the filters without ending the connection. MessageCopies handles their overlap.
  void subscribe_to(const std::vector<std::string>& filters);
  bool subscribes_to(std::string_view topic) const;

  void durable(std::uint64_t message) override;
  void confirm(std::string_view device, std::string_view incarnation, std::int64_t through) override;
  void resume() override;

  const std::string& problem() const { return problem_; }
  std::vector<std::string> notes() const;  // what is off, but works
  // Messages that the server dropped since its queue for some client was full: it does not say for which.
  const Counter& dropped() const { return dropped_; }
  const Counter& sessions_lost() const { return sessions_lost_; }  // that the server did not keep

  struct Outage {
    Instant from, until = never;
    bool lost_session = false;
  };
  // When it was not subscribed since the last call. An outage that goes on is returned again.
  std::optional<Outage> take_outage();
  // Since when the server has refused a filter, or withheld its messages. Nothing: it delivers, as far as is known.
  std::optional<Instant> deaf_since() const { return deaf_since_; }
  bool has_missed_nothing_in_restart() const { return restart_.is_proved() && problem_.empty(); }
  ServerQueue& queue() { return queue_; }

 private:
  mqtt::SessionOptions session_options() const;
  mqtt::SessionOptions::Filter filter_for(const std::string& text) const;
  std::vector<mqtt::SessionOptions::Filter> discovery_filters() const;
  io::SessionLinkHandlers handlers();
  void subscribe_to_discovery();
  void follow_announced();
  void note_overlaps(const std::string& topic, const AnnouncedEntities::Topics& others);
  bool renews_window();
  void forget_lost_session();
  void received();
  void commit_taken();
  void ask_when_durable();
  bool deal_with(const mqtt::Publish& packet, std::size_t payload_bytes);
  bool take(const mqtt::Publish& packet, std::size_t payload_bytes);
  bool is_snapshot(const mqtt::Publish& packet) const;
  bool take_old_snapshot(const mqtt::Publish& packet, std::size_t payload_bytes);
  Arrival arrival_of(const mqtt::Publish& packet) const;
  bool is_unwanted_discovery(std::string_view topic) const;
  void subscribed(bool kept);
  std::uint64_t subscriptions_digest() const;
  void await_snapshots();
  void snapshots_ended();
  void server_dropped(std::string_view total, bool retained);
  void send_test_messages();
  void test_message_came(std::string_view topic, Bytes payload);
  void published(std::uint64_t ticket, std::uint8_t reason);
  void evaluate_test();
  void ended(const std::string& why);
  void say(const std::string& problem);
  // mqtt_input_resends.cc
  // Messages that may have been stored twice, and when.
  struct Doubles {
    std::int64_t count = 0;
    WallMillis from{}, until{};

    std::string encoded() const;
    static Doubles decoded(std::string_view note);
  };
  bool may_come_again(const mqtt::Publish& packet) const;
  static StoredPackets::Packet mark_of(const mqtt::Publish& packet);
  bool message(const mqtt::Publish& packet, std::size_t payload_bytes);
  bool hold(const mqtt::Publish& packet, std::size_t payload_bytes);
  bool release_held();
  void stop_holding();
  void review_resends(Instant now);
  void count_doubles();
  std::string doubles_note() const;
  // mqtt_input_absence.cc
  void restore_absence(const InputNotes& place, WallMillis alive);
  void date_absence(Instant now);
  void review_absence(Instant now);
  bool is_behind() const;
  bool take_uptime(const mqtt::Publish& packet);  // False: it is another message.
  WallMillis earliest_time(Arrival arrival) const;
  void note_qos(mqtt::Qos qos);
  void note_place();

  const MqttInputOptions options_;
  std::vector<std::string> filters_;
  const std::string name_, identity_, address_;
  SessionNotes& notes_;
  Intake& intake_;
  Driver& driver_;
  io::SessionLink link_;
  mqtt::Session& session_ = link_.session();
  io::Alarm test_timeout_, test_again_, snapshots_end_;
  WindowGuess window_;
  MessageCopies copies_;
  SeenSnapshots snapshots_;
  std::set<std::uint64_t> stored_snapshots_;  // their digests on this connection, if the mapping stores old ones
  QueueAge queue_age_;
  // What the next run needs to know about the server's queue: docs/internals/formats.md.
  const std::string place_name_ = identity_ + "/place";
  std::string place_;
  WallMillis read_until_{-1};           // The server had no older message for this input.
  std::string least_qos_, former_qos_;  // of the events of this run, and of the last one that had any
  RestartCheck restart_;
  bool is_absence_undated_ = false, awaits_snapshots_ = true, reads_uptime_ = false;
  bool is_first_session_ = false;     // The input had never been at this server before this connection.
  std::uint32_t queued_at_qos0_ = 0;  // messages that came on this connection before its subscriptions were answered
  bool server_queues_qos0_ = false;
  bool warned_of_resends_ = false;  // on this connection
  std::optional<Instant> deaf_since_;
  Instant tested_at_{};
  AnnouncedEntities::Topics announced_filters_;  // with a wildcard
  StoredPackets packets_;
  HeldResends held_;
  Doubles doubles_;
  const std::string packets_name_ = identity_ + "/packets";
  bool last_acknowledged_was_stored_ = true;
  bool was_stored_ = false;              // the last message that was no copy
  AnnouncedEntities::Topics announced_;  // subscribed to beside the filters
  std::uint64_t announced_version_ = 0;
  std::uint64_t asked_ = 0;  // when the messages up to this one are durable, durable() is called
  bool stopping_ = false, waits_for_commit_ = false;
  // Messages to this client that show whether the server lets it read: by topic, the ticket.
  std::map<std::string, std::uint64_t, std::less<>> tests_;
  Instant test_ends_ = never;
  std::set<std::string> unwritable_;           // topics whose test messages the server has refused
  Instant refused_at_ = never;                 // when the server last refused a publish on this connection
  bool refusals_disconnect_ = false;           // the server has ended a connection after refusing a publish
  Instant confirm_from_{};                     // no confirmation is published before this time
  Duration confirmation_pause_{0};             // the length of the last such pause
  int tests_cut_off_ = 0;                      // connections in a row that ended during a test
  std::optional<std::uint64_t> server_total_;  // messages that it dropped, as it said last
  std::string problem_ = "not connected yet", refused_, refused_confirmation_;
  Instant received_at_ = io::boottime_now();
  std::optional<Outage> outage_ = Outage{received_at_};
  std::optional<Instant> away_since_;  // Nothing: since the last run.
  bool has_session_ = false;           // The server has sent something on this connection.
  std::uint64_t arrived_ = 0;          // messages that queue_ has not counted yet
  ServerQueue queue_;
  Counter dropped_, sessions_lost_;
};

}  // namespace edgelog::agent
