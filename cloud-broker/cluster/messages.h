#pragma once
// What brokers of a cluster say to each other: docs/internals/wire.md, "Between brokers". Kafka's framing and
// encodings with API keys of our own, on a listener of its own. A message is a plain struct with one describe().
#include <cstdint>
#include <string>
#include <vector>

#include "cloud-broker/controller/tiers.h"
#include "cloud-broker/log/manifest.h"
#include "cloud-broker/raft/core.h"
#include "cloud-broker/server/caller.h"
#include "cloud-broker/server/transactions/transaction_mail.h"
#include "common/wire/features.h"
#include "common/wire/message.h"

namespace edgelog::broker::cluster {

inline constexpr wire::Api hello_api{.key = 1000, .name = "Hello", .first = 1, .last = 1};
inline constexpr wire::Api prove_api{.key = 1001, .name = "Prove", .first = 1, .last = 1};
inline constexpr wire::Api ping_api{.key = 1002, .name = "Ping", .first = 2, .last = 2};
inline constexpr wire::Api votes_api{.key = 1003, .name = "Votes", .first = 1, .last = 1};
// Its version is the format of what it has in common with the log: markers and horizons (docs/internals/formats.md).
inline constexpr wire::Api replicate_api{.key = 1004, .name = "Replicate", .first = 6, .last = 6};
inline constexpr wire::Api forward_api{.key = 1005, .name = "Forward", .first = 1, .last = 1};
inline constexpr wire::Api producers_api{.key = 1006, .name = "Producers", .first = 0, .last = 0};
inline constexpr wire::Api lag_api{.key = 1007, .name = "Lag", .first = 0, .last = 0};
inline constexpr wire::Api about_api{.key = 1008, .name = "About", .first = 1, .last = 1};
inline constexpr wire::Api transactions_api{.key = 1009, .name = "Transactions", .first = 0, .last = 0};
inline constexpr wire::Api reach_api{.key = 1010, .name = "Reach", .first = 1, .last = 1};
inline constexpr wire::Api tier_api{.key = 1011, .name = "Tier", .first = 0, .last = 0};
inline constexpr wire::Api continuity_api{.key = 1012, .name = "Witness", .first = 0, .last = 0};

// How far a broker is in the forming of its cluster. Nobody votes before all have stored that they belong to it, so a
// broker that is `empty` while another one is `active` has lost its data.
enum class Stage : std::int8_t { empty = 0, stored = 1, active = 2 };

struct Introduction {
  std::string cluster_id;
  NodeId node;
  Uuid directory{};         // of its data
  Uuid life{};              // of its process
  LeaderEpoch start;        // how often its directory was opened, or more
  bool observes = false;    // it knows that its data is old, and votes nowhere
  std::string client_host;  // where clients reach it
  std::int32_t client_port = 0;
  Stage stage{};
  Uuid nonce{};
  std::vector<std::string> features = {};  // from About; not part of Hello
  std::vector<Advertised> listeners = {};  // likewise
  static void describe(auto& v, auto& m) {
    v.field(m.cluster_id);
    v.field(m.node);
    v.field(m.directory);
    v.field(m.life);
    v.field(m.start);
    v.field(m.observes);
    v.field(m.client_host);
    v.field(m.client_port);
    v.field(m.stage);
    v.field(m.nonce);
  }
};

struct HelloRequest {
  static constexpr const wire::Api& api = hello_api;
  Introduction from;
  static void describe(auto& v, auto& m) { v.field(m.from); }
};
struct HelloResponse {
  static constexpr const wire::Api& api = hello_api;
  Introduction from;
  Bytes proof;  // of the secret, over both introductions
  static void describe(auto& v, auto& m) {
    v.field(m.from);
    v.field(m.proof);
  }
};

struct ProveRequest {
  static constexpr const wire::Api& api = prove_api;
  Bytes proof;
  static void describe(auto& v, auto& m) { v.field(m.proof); }
};
struct ProveResponse {
  static constexpr const wire::Api& api = prove_api;
  std::string objection;  // empty: it is accepted
  bool outdated = false;  // since its data is old
  static void describe(auto& v, auto& m) {
    v.field(m.objection);
    v.field(m.outdated);
  }
};

struct PingRequest {
  static constexpr const wire::Api& api = ping_api;
  Stage stage{};
  static void describe(auto& v, auto& m) { v.field(m.stage); }
};
struct PingResponse {
  static constexpr const wire::Api& api = ping_api;
  Stage stage{};
  bool full = false;  // its disk is full or hangs: it should lead nothing
  WallMillis wall{-1};
  struct Span {
    WallMillis from, to;
    static void describe(auto& v, auto& m) {
      v.field(m.from);
      v.field(m.to);
    }
  };
  std::vector<Span> skipped = {};  // time that it leaves out of ages (K29)
  static void describe(auto& v, auto& m) {
    v.field(m.stage);
    v.field(m.full);
    v.field(m.wall);
    v.field(m.skipped);
  }
};

// Notices between brokers that travel with Raft's messages, in values that raft::Kind leaves free.
inline constexpr raft::Kind prefer_notice{7};    // to a leader: let the first of the voters lead
inline constexpr raft::Kind settled_notice{11};  // to the controller: the voters are those of change `nonce`

// What Raft's replicas say to each other, of many partitions at once. Their answers are messages of their own, so a
// vote that waits for the disk holds up nothing.
struct VotesRequest {
  static constexpr const wire::Api& api = votes_api;
  struct Item {
    PartitionId partition;
    raft::Message message;
    static void describe(auto& v, auto& m) {
      v.field(m.partition);
      v.field(m.message.kind);
      v.field(m.message.epoch);
      v.field(m.message.position.epoch);
      v.field(m.message.position.end);
      v.field(m.message.successor);
      v.field(m.message.nonce);
      v.field(m.message.voters);
    }
  };
  std::vector<Item> items;
  static void describe(auto& v, auto& m) { v.field(m.items); }
};
struct VotesResponse {
  static constexpr const wire::Api& api = votes_api;
  static void describe(auto&, auto&) {}
};

// A follower's durable positions, of partitions where something changed since its last request on this connection. Two
// may be open; the second one is answered with what is new, the first one at once.
struct ReplicateRequest {
  static constexpr const wire::Api& api = replicate_api;
  struct Item {
    PartitionId partition;
    LeaderEpoch epoch;  // in which it follows
    raft::Position position;
    Offset horizon{-1};  // `at` of its last producer horizon
    bool observes = false;
    bool again = false;    // to be sent what follows, whatever was sent before; else only an acknowledgement
    bool leaves = false;   // it is about to delete its copy, and asks whether it may
    Offset log_start{-1};  // on its disk
    Offset floor{-1};      // where its log ended, if it skips deleted records
    static void describe(auto& v, auto& m) {
      v.field(m.partition);
      v.field(m.epoch);
      v.field(m.position.epoch);
      v.field(m.position.end);
      v.field(m.horizon);
      v.field(m.observes);
      v.field(m.again);
      v.field(m.leaves);
      v.field(m.log_start);
      v.field(m.floor);
    }
  };
  std::vector<Item> items;
  static void describe(auto& v, auto& m) { v.field(m.items); }
};

enum class FetchStatus : std::int8_t {
  follows = 0,      // the item holds what comes after `position`
  diverges = 1,     // `position` says where to cut
  not_leader = 2,   // the answering broker does not lead the partition
  other_epoch = 3,  // it leads it in `epoch`, and not in the follower's
  unavailable = 4,  // it cannot read the partition now
  too_old = 5,      // what follows the follower's position is deleted: it starts over at `log_start`
  forgot = 6,       // the follower has less than it had acknowledged
  old_copy = 7,     // the follower is to vote again, and may have missed what was compacted: it starts over
  released = 8,     // the follower leaves, does not vote, and nothing that it had acknowledged counts
};

struct ReplicateResponse {
  static constexpr const wire::Api& api = replicate_api;
  struct Item {
    PartitionId partition;
    FetchStatus fetch_status{};
    LeaderEpoch epoch;
    Offset high_watermark, log_start, kept_by_all;
    raft::Position position;
    std::vector<disklog::EpochStart> markers;  // to be put at the follower's end, before the batches
    std::vector<disklog::ProducerHorizon> horizons;
    std::int64_t append_ms = 0;  // when the leader took the batches, or later
    Bytes batches;
    // Of too_old, where `log_start` is where the copy begins: the true log start, if the bucket holds what lies
    // between.
    Offset history_start{INT64_MAX};
    static void describe(auto& v, auto& m) {
      v.field(m.partition);
      v.field(m.fetch_status);
      v.field(m.epoch);
      v.field(m.high_watermark);
      v.field(m.log_start);
      v.field(m.kept_by_all);
      v.field(m.position.epoch);
      v.field(m.position.end);
      v.field(m.markers);
      v.field(m.horizons);
      v.field(m.append_ms);
      v.field(m.batches);
      v.field(m.history_start);
    }
  };
  std::vector<Item> items;
  static void describe(auto& v, auto& m) { v.field(m.items); }
};

// Of an observer, for the producers that its copy of the log does not tell of.
struct ProducersRequest {
  static constexpr const wire::Api& api = producers_api;
  PartitionId partition;
  LeaderEpoch epoch;
  ProducerId after;
  static void describe(auto& v, auto& m) {
    v.field(m.partition);
    v.field(m.epoch);
    v.field(m.after);
  }
};
struct ProducersResponse {
  static constexpr const wire::Api& api = producers_api;
  bool leads = false;  // in that epoch
  ProducerId last;     // no_producer: there are no more
  Bytes producers;     // as in a snapshot
  static void describe(auto& v, auto& m) {
    v.field(m.leads);
    v.field(m.last);
    v.field(m.producers);
  }
};

// The followers that are out of sync, in all partitions that the sender leads. It replaces the previous report.
struct LagRequest {
  static constexpr const wire::Api& api = lag_api;
  struct Item {
    PartitionId partition;
    NodeId follower;
    static void describe(auto& v, auto& m) {
      v.field(m.partition);
      v.field(m.follower);
    }
  };
  std::vector<Item> items;
  std::int64_t bytes = 0;  // that the receiver lacks
  static void describe(auto& v, auto& m) {
    v.field(m.items);
    v.field(m.bytes);
  }
};
struct LagResponse {
  static constexpr const wire::Api& api = lag_api;
  static void describe(auto&, auto&) {}
};

// The sender cannot reach `broker`, and asks what the receiver knows of it.
struct ReachRequest {
  static constexpr const wire::Api& api = reach_api;
  NodeId broker;
  static void describe(auto& v, auto& m) { v.field(m.broker); }
};
struct ReachResponse {
  static constexpr const wire::Api& api = reach_api;
  struct Item {
    PartitionId partition;
    LeaderEpoch epoch;
    static void describe(auto& v, auto& m) {
      v.field(m.partition);
      v.field(m.epoch);
    }
  };
  bool reachable = false;
  std::string client_host;
  std::int32_t client_port = 0;
  std::vector<Item> leads;
  std::vector<Advertised> listeners = {};
  static void describe(auto& v, auto& m) {
    v.field(m.reachable);
    v.field(m.client_host);
    v.field(m.client_port);
    v.field(m.leads);
    v.field(m.listeners);
  }
};

// A client's whole request, for the controller to answer. Never forwarded twice.
struct ForwardRequest {
  static constexpr const wire::Api& api = forward_api;
  std::string client_host;
  Bytes frame;
  std::string listener = {}, principal = "User:ANONYMOUS";
  bool superuser = true;

  static ForwardRequest of(const Caller& caller, Bytes frame) {
    return {caller.host, frame, caller.listener, caller.principal, caller.superuser};
  }
  Caller caller() const { return {client_host, listener, principal, superuser}; }
  static void describe(auto& v, auto& m) {
    v.field(m.client_host);
    v.field(m.frame);
    v.field(m.listener);
    v.field(m.principal);
    v.field(m.superuser);
  }
};
struct ForwardResponse {
  static constexpr const wire::Api& api = forward_api;
  bool answered = false;  // false: the connection was to be closed
  Bytes frame;
  static void describe(auto& v, auto& m) {
    v.field(m.answered);
    v.field(m.frame);
  }
};

// Request and response: the features that the sender supports, and the addresses of its `listeners`. It precedes
// Hello.
struct About {
  static constexpr const wire::Api& api = about_api;
  std::vector<std::string> features;
  std::vector<Advertised> listeners = {};
  static About ours(std::vector<Advertised> listeners = {}) {
    return {{wire::supported_features.begin(), wire::supported_features.end()}, std::move(listeners)};
  }
  static void describe(auto& v, auto& m) {
    v.field(m.features);
    v.field(m.listeners);
  }
};

struct TransactionsRequest {
  static constexpr const wire::Api& api = transactions_api;
  TransactionMail mail;
  static void describe(auto& v, auto& m) { v.field(m.mail); }
};

struct TransactionsResponse {
  static constexpr const wire::Api& api = transactions_api;
  static void describe(auto&, auto&) {}
};

// To the controller: the sender has uploaded a manifest, and asks to commit it. It learns the outcome from the
// metadata.
struct TierRequest {
  static constexpr const wire::Api& api = tier_api;
  PartitionId partition;
  Tier next;
  static void describe(auto& v, auto& m) {
    v.field(m.partition);
    v.field(m.next);
  }
};

struct TierResponse {
  static constexpr const wire::Api& api = tier_api;
  static void describe(auto&, auto&) {}
};

// To the controller: the sender ran in this generation of the bucket, and still runs. So the cluster is no copy.
struct ContinuityRequest {
  static constexpr const wire::Api& api = continuity_api;
  std::string generation;
  static void describe(auto& v, auto& m) { v.field(m.generation); }
};

struct ContinuityResponse {
  static constexpr const wire::Api& api = continuity_api;
  static void describe(auto&, auto&) {}
};

}  // namespace edgelog::broker::cluster
