#pragma once
// The topics and their offsets, for a service that needs them again and again. It asks the brokers for digests
// (common/wire/digest_states.h), and then only for what has changed. It asks for everything in its first round, while a
// partition has a fault, and where there are no digests, as at Apache Kafka. One thread.
#include "ops/kafka/cluster.h"

namespace edgelog::ops {

class PolledTopics {
 public:
  struct Options {
    bool committed_only = false;            // as for add_offsets()
    bool retention = false;                 // It also does what add_retention() does.
    bool (*wants)(const Topic&) = nullptr;  // null: all
  };
  PolledTopics(Cluster& cluster, Options options) : cluster_(cluster), options_(options) {}

  // Like Cluster::refresh(), but a broker that has failed may stay so until poll() needs it.
  Status refresh();
  // For after an error: it asks for everything again, and the next refresh() gives each broker a new try.
  void forget() { metadata_digest_.clear(); }

  // Brings the offsets up to date, as add_offsets() would. Returns the positions in all() of those that may have
  // changed.
  std::vector<std::size_t> poll();
  const std::vector<Topic>& all() const { return topics_; }  // by name, as of the last poll()

 private:
  struct LeaderDigests {
    std::string stamp;
    std::vector<std::string> groups;
  };

  static void take_digests(std::string_view told, LeaderDigests& known, std::vector<bool>& changed);
  Result<std::string> ask_metadata_digest();
  void copy_topics();
  std::vector<bool> find_changed_groups();

  Cluster& cluster_;
  const Options options_;
  Instant digests_due_ = never;  // A command that asks only once needs none.
  std::string metadata_digest_;  // Empty: nothing is known to be unchanged.
  bool has_copied_ = false;      // the topics of the last refresh
  std::vector<Topic> topics_;
  std::map<NodeId, LeaderDigests> offset_digests_;  // of each leader
  std::vector<std::vector<std::size_t>> groups_;    // the positions in topics_ that each digest covers
  std::vector<std::size_t> incomplete_;             // those that the next poll() asks for in any case
};

}  // namespace edgelog::ops
