#pragma once
// What the core is told. The driver calls Agent::step with one of these; docs of each say who sends it.
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "common/uplink/messages.h"
#include "edge-agent/core/rows.h"

namespace edgelog::agent {

// Both clocks at one moment: `now` is monotonic (CLOCK_BOOTTIME), `wall` may jump.
struct Moment {
  Instant now;
  WallMillis wall;
  bool synchronised = false;  // the kernel says that NTP keeps `wall`
};

enum class SourceKind : std::uint8_t { plain, numbered, ring };

// One event of a message: its stream and what its payload (key, value, headers) takes.
struct TakenEvent {
  StreamId stream;
  std::int32_t bytes = 0;
};
inline constexpr std::size_t events_per_message_max = 64;

// A message that waits in the proxy holds up the rest of its connection.
enum class Proxied : std::uint8_t {
  no,
  can_wait,
  unacknowledged,  // Its sender will never send it again, as with QoS 0.
  before_alarm,
};

// A message came in and was mapped to `events` (of one or several streams; in this order). All of them are
// committed together, with the source's number.
struct Taken {
  SourceKind kind = SourceKind::plain;
  SourceName source;
  std::string incarnation;   // empty: the firmware has none
  std::int64_t number = 0;   // numbered and ring; 0 <= number, and < modulus where there is one
  std::int64_t modulus = 0;  // 0: numbers do not wrap. A ring's numbers begin at 1 in each incarnation and do not wrap
  std::uint64_t payload_hash = 0;  // of the message; numbered without incarnation
  bool awaited = false;            // of a subscription, whose server waits: many of these are committed at once
  std::vector<TakenEvent> events;
  bool restarts = false;  // a numbered source counts from this number again, whatever it sent before
  // Identifies the message; its input keeps it with the events. A source that has identities may send late.
  std::optional<std::uint64_t> identity = {};
  bool stored_before = false;                 // its input knows its identity, so it is a repeat
  std::optional<std::int64_t> previous = {};  // the number that the source sent before, if it skips some by design
  std::string notes = {};                     // NotesRow::entries of its input, which are stored with its events
  Proxied proxied = Proxied::no;
  bool alarm = false;  // it begins or ends one; only needed where room is short
  bool door = false;   // it tells of a door or a lock; likewise
};

// What became of a Taken, at once. The driver keeps the payloads of what was taken until the transaction that
// has their InsertEvents is committed.
enum class Outcome : std::uint8_t {
  taken,
  repeat,        // it is there already
  out_of_order,  // a ring's, and not the next number: the device is told where to go on
  dropped,       // the stream is full and drops the newest: counted, a gap
  blocked,       // the stream is full and blocks: offer it again after the next Committed
  later,         // the stream is full: the device's ring keeps it and sends it again
  refused,       // `reason` says why: too large, too many sources...
};
struct Assigned {
  StreamId stream;
  EventIndex index;
  WallMillis timestamp;  // of its record
};
struct Taking {
  Outcome outcome = Outcome::taken;
  const char* reason = "";
  std::span<const Assigned> events;  // one per event, valid until the next step
};

// A device with a ring says what it cannot send (again): numbers up to `confirmed_through` were confirmed to it,
// those behind up to `lost_through` its ring has lost. Sent when it was told to go on from a number that it has not.
struct DeviceSays {
  SourceName source;
  std::string incarnation;
  std::int64_t confirmed_through = 0;
  std::int64_t lost_through = 0;
};

// The transaction is durable. `sealed_bytes`: sizes of the batches written by its Seal and Reseal, in order.
struct Committed {
  std::int64_t id = 0;
  std::vector<std::int32_t> sealed_bytes;
  std::vector<BatchRow> refills = {};  // one for each SealRefill
};
// It was rolled back (a full disk): the core hands the same transaction out again after a while.
struct CommitFailed {
  std::int64_t id = 0;
};

// The session with the uplink's MQTT server is there and everything of ours is subscribed; or it is gone.
struct Connected {
  std::int32_t payload_bytes_max = INT32_MAX;  // of one publish to this server
};
struct Disconnected {};

// After Connected: all agents of the gateway may be coming back now, and would need this long to send in turn.
struct Crowd {
  Duration spread;
};

// The MQTT server has taken the last byte of a publish (PUBACK), or the driver has given it up. This frees a place in
// the transport and starts the wait for an answer. It acknowledges nothing.
struct HandedOver {
  PublishId publish;
};

// After HandedOver: the gateway lacks this publish or pieces of it, so no answer will come.
struct Incomplete {
  PublishId publish;
};

// What the log takes on disk: what deletions that are durable freed is no part of it.
struct Usage {
  std::int64_t log_bytes = 0;
  bool short_of_space = false;              // what is left is for marks and deletions
  bool takes_alarms = false;                // and it is enough for alarms too
  std::int64_t disk_bytes_max = INT64_MAX;  // what the disk allows the log
  std::int64_t reserve_bytes = 0;           // the size of the disk's reserve
};

// Somebody waits for what was taken, and sends nothing more before it is durable: no linger.
struct Hurry {};

// Time has passed: due when Agent::deadline() is reached; allowed at any time.
struct Tick {};

using Input = std::variant<Taken, DeviceSays, Committed, CommitFailed, Connected, Disconnected, Crowd, HandedOver,
                           Incomplete, Usage, uplink::TopicList, uplink::Answers, Hurry, Tick>;

}  // namespace edgelog::agent
