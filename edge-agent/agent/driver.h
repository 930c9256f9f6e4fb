#pragma once
// Performs what the agent's core decides: gathers the payloads of what was taken, hands transactions to the
// log, publishes batches, fences and looks, passes answers on, and tells inputs what became durable. All on
// one thread; ports are its only way out.
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "common/uplink/documents.h"
#include "common/uplink/download.h"
#include "edge-agent/agent/alarm_changes.h"
#include "edge-agent/agent/heartbeat.h"
#include "edge-agent/agent/held_dangers.h"
#include "edge-agent/agent/last_run.h"
#include "edge-agent/agent/link_meter.h"
#include "edge-agent/agent/link_shortfall.h"
#include "edge-agent/agent/run.h"
#include "edge-agent/agent/send_queue.h"
#include "edge-agent/agent/waiting_senders.h"
#include "edge-agent/core/agent.h"
#include "edge-agent/port/event_log.h"
#include "edge-agent/port/inlet.h"
#include "edge-agent/port/uplink.h"

namespace edgelog::agent {

struct DriverPorts {
  EventLog& log;
  Uplink& uplink;
  std::function<Moment()> clock;
  std::function<void(Instant)> wake_at;  // calls Driver::wake() then; the latest wins
  // Keeps them for the next start, without a write to the disk.
  std::function<void(const std::vector<Acknowledgement>&)> acknowledged = {};
  // It is asked at each connection, since a site may enrol while its agent runs.
  std::function<FormerServer()> former_server = {};
};

// An event's payload, for Driver::take.
struct Content {
  std::string_view topic, key, value;
  std::span<const EventHeader> headers;
};

class Driver {
 public:
  Driver(const Config& config, Persisted persisted, std::uint64_t seed, bool log_lost, std::string version,
         DriverPorts ports);
  ~Driver();

  // Tells the uplink of the dangers that an earlier run has left undelivered.
  void restore_dangers(const InputRows& rows);

  // `name` as in SourceName::input; the input outlives the driver or is removed.
  void add_input(std::string name, Inlet& input);
  void remove_input(const std::string& name);

  // One message. `message.events` is filled in here from `contents`. Call settle() after the last of a burst.
  Taking take(Taken& message, std::span<const Content> contents);
  // The stream of a Kafka topic. Nothing: there are too many streams.
  std::optional<StreamId> stream(std::string_view topic) { return core_.stream(topic); }
  std::string streams_note() const;  // Empty: every stream has found a place.
  // Why a mapping on trial may not store these, with `headers_bytes` each; empty: it may. A stream is never removed,
  // so a trial leaves a quarter of them to the mapping that it may give way to.
  std::string_view objection_on_trial(std::span<const Content> contents, std::size_t headers_bytes) const;
  // As in Agent. `contents`: the events among which an alarm may be. `awaited`: as in Taken.
  Outcome begin_group(std::vector<TakenEvent> events, std::span<const Content> contents, bool awaited);
  void hold_commits(bool hold) { core_.hold_commits(hold); }
  // Sets Taken::proxied of the following messages.
  void set_proxied(Proxied proxied) { proxied_ = proxied; }
  // Whether this event, which is not stored yet, begins an alarm or ends a known one.
  bool changes_alarm(std::string_view key, std::string_view value) { return alarms_.would_change(key, value); }
  void end_group(const std::optional<Receipt>& receipt) { core_.end_group(now(), receipt, effects_); }
  void set_cannot_wait(bool cannot) { core_.set_cannot_wait(cannot); }
  void set_streams(std::map<std::string, StreamSettings> streams);
  void keep_birth(BirthRow row) { core_.keep_birth(std::move(row)); }
  void keep_notes(NotesRow row) { core_.keep_notes(std::move(row)); }
  void add_gap(Gap gap) { core_.add_gap(now(), std::move(gap)); }
  void device_says(const DeviceSays& says);
  // Inlet::durable(ticket) will be called once everything taken so far is durable; at once if it is.
  void when_durable(Inlet& input, std::uint64_t ticket);
  // An input's sender sends nothing more before what was taken is durable: it is committed now.
  void hurry();
  // Then an input hurries only for a sender that it knows to have stopped, and tells awaited_by() of the others.
  bool on_flash() const { return config_.flash; }
  // This device gets an acknowledgement for what was just taken, so the commit starts within 200 ms. If the device has
  // shown that it sends nothing meanwhile, the next settle() starts it. Only on flash.
  void awaited_by(std::string_view input, std::string_view sender);
  // Performs what was decided and sets the alarm.
  void settle();

  void wake();
  void connected();
  void disconnected();
  // After connected(): see Crowd in edge-agent/core/inputs.h.
  void crowded(Duration spread);
  // `by_puback`: the MQTT server has just confirmed the publish, so the time that it took measures the link.
  void handed_over(std::uint64_t ticket, bool by_puback = true);
  // A message on the site's topic of answers. False: it is of no known kind, or malformed.
  bool uplink_message(Bytes payload);
  // The two steps that uplink_message() takes with the site's own list, for an uplink that holds it back between them.
  // False: it is out of date.
  bool question_answered(const uplink::SiteList& list);
  void listed(const uplink::TopicList& list);
  // Sends one now, whether or not it is due.
  void publish_heartbeat();
  // Heartbeats carry the stamp until a gateway has heard it. The periodic ones of an idle site go without.
  void set_stamp(uplink::Stamp stamp);
  // `handler` gets what the gateway sends of common/uplink/documents.h.
  void on_document(std::function<void(uplink::Carried)> handler) { document_handler_ = std::move(handler); }
  // Tries once: the other side asks again.
  void publish_document(uplink::Carried document);
  struct CommandHandlers {
    std::function<void()> poll_again;    // the uplink has connected, or a gateway has called
    std::function<bool(Bytes)> offered;  // false: the message is no offer
  };
  void on_commands(CommandHandlers handlers) { commands_ = std::move(handlers); }
  void on_download(std::function<void(const uplink::DownloadPart&)> handler) { download_handler_ = std::move(handler); }
  // Of common/uplink/commands.h or download.h. False: the uplink cannot take it now.
  bool publish_poll(Bytes poll);
  // About once a second: sends a heartbeat if one is due, and asks the log whether it has space (again).
  void tend();

  const Agent& core() const { return core_; }
  Moment now() const { return ports_.clock(); }
  // The disk has no room for readings. Alarms are still taken, unless commits fail.
  bool disk_full() const { return disk_full_ || core_.is_disk_full(); }
  bool commit_fails() const { return disk_full_; }
  // How often a message had to wait because the log had no room for it.
  std::uint64_t held_up() const { return held_up_; }
  const LastRun& last_run() const { return last_run_; }
  const LinkMeter& link() const { return link_; }
  // As in SendQueue.
  bool waits_for_link() const { return queue_.is_waiting(); }
  std::int64_t bytes_before_urgent() const {
    return queue_.bytes_before_urgent(pulse_.awaits_urgent_answer(now().now));
  }
  // A sentence if the site makes more than its link carries; else empty.
  const std::string& link_problem() const { return shortfall_.problem(); }
  // A sentence if a stream waits for a newer gateway; else empty.
  std::string gateway_problem() const;
  std::uint64_t bytes_published() const { return bytes_published_; }

 private:
  static constexpr std::size_t stored_bytes_max = 512 << 10;

  struct Gathered {  // taken, in no transaction yet
    EventIndex first, next;
    WallMillis base_time, last_time;
    Buffer events;
  };
  struct Waiting {
    Inlet* input;
    std::uint64_t ticket;
  };
  struct Reading {  // a batch to publish
    std::uint64_t number;
    PublishBatch effect;
    std::optional<Result<Buffer>> bytes;
  };

  void perform(const Commit&);
  void perform(const PublishBatch&);
  void perform(const PublishFence&);
  void perform(const PublishLook&);
  void perform(const ConfirmDevice&);
  void perform(const Notice&);

  void classify(Taken& message, std::span<const Content> contents);
  void note_sender(std::string_view input, std::string_view sender);
  void note_urgency(const Taken& message, std::span<const Content> contents);
  void note_danger(const Assigned& given, const Content& content);
  void review_dangers();
  Rank rank_of(StreamId stream) const;
  void hand_in(CommitWork work);
  Outcome note_wait(Outcome outcome);
  void committed(CommitDone done);
  Run take_gathered(const InsertEvents& op);
  void publish_read(StreamId stream);
  void publish_stored(const PublishBatch& effect, Buffer bytes);
  SendQueue::Ports queue_ports();
  std::optional<std::uint64_t> publish(const std::string& topic, Bytes payload,
                                       std::optional<PartitionIndex> partition);
  std::optional<std::uint64_t> announce(const std::string& topic, Bytes payload, const uplink::Properties& properties,
                                        bool retain);
  LinkBudget budget() const;
  void probe_link();
  std::optional<Duration> urgent_linger() const;
  void ask_for_topic(Rank rank);
  void watch_backlog();
  void publish_heartbeat(HeartbeatDraft draft);
  void publish_due_heartbeat();
  void say_online();
  void repeat_stamp();
  void keep(BatchBytes batch);
  void forget(const Transaction& transaction);
  void tell_usage();
  void report_drops();
  std::optional<StreamId> stream_for(std::string_view topic);
  std::optional<StreamId> stand_in_for(const Content& content);
  void resume_inputs();
  bool is_there(const Inlet* input) const;

  Config config_;
  std::string version_;
  DriverPorts ports_;
  const LastRun last_run_;
  Agent core_;
  Pulse pulse_{config_.pulse};
  LinkMeter link_;
  LinkShortfall shortfall_;
  uplink::LinkFigures link_told_;  // in a heartbeat
  SendQueue queue_{config_.agent, config_.handed_max, queue_ports()};
  std::optional<uplink::Stamp> stamp_;
  std::int32_t stamped_question_ = 0;  // the last heartbeat that carried the present stamp; 0: one is due
  bool stamp_heard_ = false, report_requested_ = false;
  std::function<void(uplink::Carried)> document_handler_;
  std::function<void(const uplink::DownloadPart&)> download_handler_;
  CommandHandlers commands_;
  std::optional<Rank> new_stream_;  // the highest of those that have had their first event since the last settle()
  Effects effects_, performing_;
  bool settling_ = false;
  WaitingSenders senders_;
  bool sender_waits_ = false;  // since the last settle()
  HeldDangers dangers_;
  AlarmChanges alarms_;
  bool follows_alarms_ = config_.flash;  // That reads each event again, so a disk begins only once room was short.
  Proxied proxied_ = Proxied::no;
  std::deque<std::pair<StreamId, Gathered>> interrupted_;  // runs behind which the core has put a batch of its own
  std::vector<Gathered> gathered_;                         // by stream id
  std::optional<CommitWork> failed_;                       // payloads of a transaction that will be handed out again
  bool under_way_ = false;
  std::optional<uplink::OriginForm> origin_form_;  // see CommitWork
  bool has_refused_look_ = false;
  std::vector<Waiting> waiting_, waiting_under_way_;
  std::map<std::string, Inlet*, std::less<>> inputs_;
  std::map<std::string, StreamId, std::less<>> streams_;
  std::string crowded_out_;                                   // the last topic that found no place
  std::map<std::pair<StreamId, EventIndex>, Buffer> stored_;  // bytes of batches in flight, as far as they fit
  std::size_t stored_bytes_ = 0;
  std::map<StreamId, std::deque<Reading>> reading_;  // in the order in which they are published
  std::uint64_t last_reading_ = 0;                   // its number
  std::vector<PublishId> given_up_;                  // to be told to the core as handed over
  bool disk_full_ = false, short_of_space_ = false;
  std::uint64_t bytes_published_ = 0;
  std::uint64_t drops_reported_ = 0, held_up_ = 0;
  Instant next_drop_report_{};
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace edgelog::agent
