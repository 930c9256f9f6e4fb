#pragma once
// Holds what the core has published until the link has room for it, and decides what goes next
// (docs/internals/decisions/thin-links.md). Each stream keeps its order. A batch that would occupy
// the link for long is cut into pieces, so that other streams can pass it and a reset loses little. Pure.
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/uplink/pieces.h"
#include "edge-agent/agent/link_meter.h"
#include "edge-agent/core/inputs.h"
#include "edge-agent/core/rank.h"

namespace edgelog::agent {

// A batch, a fence or a look.
struct Outgoing {
  PublishId id;
  std::string topic;                        // Kafka's
  std::optional<PartitionIndex> partition;  // nothing for a look
  Buffer payload;
  std::optional<BatchRow> batch = {};  // only these are cut
};

class SendQueue {
 public:
  struct Ports {
    std::function<Rank(StreamId)> rank;
    // False if sending this batch has become useless or unsafe.
    std::function<bool(const BatchRow&)> is_wanted;
    std::function<LinkBudget()> budget;
    // Hands one MQTT message to the client and returns its ticket. Nothing: the client has no place for it now.
    std::function<std::optional<std::uint64_t>(const std::string& mqtt_topic, Bytes, std::optional<PartitionIndex>)>
        publish;
  };

  // `messages_max` bounds the MQTT messages without a PUBACK.
  SendQueue(std::string agent, std::size_t messages_max, Ports ports);

  void add(Outgoing outgoing);
  // Publishes as much as the link has room for. It stops once it has dropped a batch, since an urgent one may be
  // waiting for that place: call it again after take_finished().
  void send();
  // The MQTT server has taken this message.
  void taken(std::uint64_t ticket);
  // The publishes that were taken to their last byte, or given up, since the last call.
  std::vector<PublishId> take_finished();
  bool has_finished() const { return !finished_.empty(); }
  // The finished publishes that were unwanted, or of which the gateway lacks pieces, since the last call.
  std::vector<PublishId> take_incomplete();
  // Forgets everything that belongs to a connection.
  void clear();

  // A gateway has answered a heartbeat. `assembled` is what it holds.
  void listed(const std::vector<uplink::Assembled>& assembled);
  void follow(const uplink::PieceReceipt& receipt);
  // Something waits for the link.
  bool is_waiting() const;
  // The bytes under way that hold up an urgent stream, and that a new connection could send in pieces behind it.
  // `is_awaited`: an urgent event waits for something that was sent outside this queue.
  std::int64_t bytes_before_urgent(bool is_awaited) const;

 private:
  struct Entry {
    Outgoing outgoing;
    std::optional<uplink::AssemblyId> assembly = {};  // computed when it is first needed
  };
  struct Line {
    std::deque<Entry> entries;
    std::uint64_t served = 0;  // the turn in which it sent last
  };
  // How far a batch has been sent in pieces on this connection.
  struct Progress {
    uplink::AssemblyId id;
    std::int32_t offset = 0;
    std::int8_t pass = 0;
    std::int32_t refusal = 0;             // one of PieceReceipt's, or 0
    std::optional<PublishId> ended = {};  // the publish whose last piece was sent in this pass
  };
  // The next message of a stream.
  struct Candidate {
    StreamId stream;
    Rank rank;
    std::uint64_t served;
    std::optional<std::int32_t> offset;  // of a piece; nothing: the message goes whole
    std::int64_t bytes;
  };
  struct Flight {
    StreamId stream;
    std::optional<PublishId> ends;
    Rank rank;
    std::int64_t express_bytes;   // 0 unless it was sent beyond the budget
    std::int64_t cuttable_bytes;  // 0 if it could only go whole
  };

  bool send_one();
  std::vector<Candidate> candidates(const LinkBudget& budget);
  void drop_unwanted(Line& line);
  Candidate candidate_of(StreamId stream, Line& line, const LinkBudget& budget);
  bool is_express(const Candidate& candidate, const LinkBudget& budget) const;
  bool publish(const Candidate& candidate, bool express);
  Progress* progress_of(Entry& entry);
  Progress* find_progress(uplink::AssemblyId id);
  static uplink::AssemblyId assembly_of(Entry& entry);

  const std::string agent_;
  const std::size_t messages_max_;
  const Ports ports_;
  std::map<StreamId, Line> lines_;
  std::map<std::uint64_t, Flight> flights_;  // by ticket
  std::deque<Progress> progress_;            // the oldest first
  std::vector<PublishId> finished_, incomplete_;
  std::uint64_t turn_ = 0;
  std::int64_t owed_bytes_ = 0;  // to the streams below the highest rank that waits
};

}  // namespace edgelog::agent
