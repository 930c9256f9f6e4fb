#pragma once
// The exchange by which a site hears only of its own topics, and only when it asks (docs/internals/wire.md).
//
//   edgelog/1/hb/<agent>   agent    Heartbeat, with a Question in its user properties
//   edgelog/1/ack/<agent>  gateway  SiteList, the answer; or a call, one byte that asks for a heartbeat
//
// The question travels in properties because gateways up to 0.3 refuse a longer heartbeat. Agents up to 0.3 ignore both
// new messages by their first byte. Unknown properties, and bytes behind a SiteList, are ignored, so both can grow.
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/uplink/messages.h"
#include "common/uplink/origin_form.h"
#include "common/uplink/pieces.h"

namespace edgelog::uplink {

using Properties = std::vector<std::pair<std::string, std::string>>;

struct Question {
  Duration pulse{0};        // the next heartbeat comes within this time; whole seconds
  std::int32_t number = 0;  // the answer echoes it
  // For each stream of the heartbeat; -1: it has none yet.
  std::vector<PartitionIndex> partitions = {};
  // A large batch follows. Until a question says otherwise, the site needs a list every 10 s as a sign of life.
  bool uploading = false;
  bool operator==(const Question&) const = default;
};
Properties properties_of(const Question&);
// Nothing if there is no valid one, as from an agent up to 0.3.
std::optional<Question> question_in(const Properties&);
// The pulse alone goes with the state "online" too.
Properties properties_of(Duration pulse);
std::optional<Duration> pulse_in(const Properties&);

// What an agent has measured of its link. A heartbeat carries it when it is news, and 0 means that a figure is not
// known.
struct LinkFigures {
  std::int64_t bytes_per_second = 0;
  Duration round_trip{0};
  bool operator==(const LinkFigures&) const = default;
};
void add_link(Properties&, const LinkFigures&);
std::optional<LinkFigures> link_in(const Properties&);

// A topic with the one partition that the site writes.
struct SiteTopic {
  std::string name;
  std::int32_t message_bytes_max = 0;
  std::int32_t partition_count = 0;
  PartitionIndex partition;
  TopicPartition state;  // unknown if the topic lacks that partition
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.name);
    v.field(m.message_bytes_max);
    v.field(m.partition_count);
    v.field(m.partition);
    v.field(m.state);
  }
};

// An operator has deleted a topic of this name at that time, and nobody can bring its events back.
struct Erasure {
  std::string topic;
  WallMillis at;
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.topic);
    v.field(m.at);
  }
};

// Heartbeat::clock_trusted of a site whose clock NTP or a gateway has confirmed. Gateways up to 0.6 take it for 1.
inline constexpr std::int8_t clock_confirmed = 2;

inline constexpr std::int8_t site_list_format = 2;
inline constexpr std::array call_payload{std::byte{3}};

struct SiteList {
  std::int8_t format = site_list_format;
  std::int32_t number = 0;  // of the question; the log was asked after that had come
  WallMillis gateway_time;
  std::int64_t producer_memory_ms = 0;
  std::int32_t spread_ms = 0;     // see spread.h
  std::vector<SiteTopic> topics;  // those of the heartbeat that agents may write
  // The site's batches that have come in pieces, at most 255. Nothing: the gateway takes no pieces, as up to 0.4.
  std::optional<std::vector<Assembled>> assembled = {};
  std::vector<Erasure> erasures = {};   // of the heartbeat's topics; they travel only behind `assembled`
  std::vector<Erasure> deletions = {};  // the same for deletions that can still be undone
  // The form that the site is to write. It too travels only behind `assembled`.
  OriginForm origin_form = OriginForm::binary;
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.format);
    v.field(m.number);
    v.field(m.gateway_time);
    v.field(m.producer_memory_ms);
    v.field(m.spread_ms);
    v.field(m.topics);
  }
};

Buffer encode(const SiteList&);
// False: another message, or not well-formed.
bool decode(Bytes, SiteList&);
bool is_call(Bytes payload);
// As the agent's core takes it, with the other partitions unknown.
TopicList as_topic_list(const SiteList&);

}  // namespace edgelog::uplink
