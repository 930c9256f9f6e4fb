#pragma once
// Three to five whole brokers, their disks and the ways between them, and clients. See tests/sim/README.md, "Cluster".
#include <fmt/format.h>

#include <array>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "common/wire/all.h"
#include "tests/sim/cluster/caller.h"
#include "tests/sim/cluster/checker.h"
#include "tests/sim/cluster/consumer_group.h"
#include "tests/sim/cluster/tiering.h"
#include "tests/sim/cluster/transaction_clients.h"
#include "tests/sim/kind.h"

namespace edgelog::sim::cluster {

enum class Fault : unsigned char {
  kill,
  power_cut,
  crash_within,
  two_lose_power,
  all_lose_power,
  at_election,
  clean_stop,
  stopped,
  cut,
  cut_one_way,
  slow_sync,
  failed_sync,
  full_disk,
  busy,
  lost_disk,
  flipped_bit,
  old_disk,
  move,
  succession,
  deletion,
  skip,
  slow_disk,
  hung_disk,
  rot,
  slow_link
};
inline constexpr std::array<std::string_view, 25> fault_names{"kill",
                                                              "power cut",
                                                              "crash between two effects",
                                                              "power cut of two",
                                                              "power cut of all",
                                                              "crash around an election",
                                                              "clean stop",
                                                              "stopped for a while",
                                                              "cut off",
                                                              "cut off, one way",
                                                              "slow sync",
                                                              "failed sync",
                                                              "full disk",
                                                              "busy processor",
                                                              "lost disk",
                                                              "flipped bit",
                                                              "old disk put back",
                                                              "partition moved",
                                                              "three leaders in succession",
                                                              "records deleted",
                                                              "follower behind log start",
                                                              "slow disk",
                                                              "hung disk",
                                                              "rot left to the scrub",
                                                              "slow link"};

inline constexpr Duration client_timeout = seconds(3);                           // of clients, for an answer
inline constexpr const char *events_topic = "events", *latest_topic = "latest";  // the second is compacted
inline constexpr int events_partitions = 4;

// An idempotent producer with up to five batches of each partition under way.
struct Lane {
  struct Batch {
    Buffer bytes;
    std::uint32_t crc = 0;
    bool in_flight = false, failed = false;
  };
  std::string topic;
  PartitionIndex partition;
  int leader = -1;  // as it believes; -1: to be asked for
  bool asking = false;
  bool begun = false;  // the broker knows this producer
  std::deque<Batch> open;
  std::int32_t next = 0;  // sequence
};
struct Producer {
  std::unique_ptr<Caller> caller;
  ProducerId id{no_producer};
  bool asking = false;
  std::vector<Lane> lanes;
  int keys = 0;  // made so far, in the compacted topic
};

// Commits ever larger offsets for a group, and asks for them.
struct Committer {
  std::unique_ptr<Caller> caller;
  std::string group;
  int coordinator = -1;
  bool asking = false;
  std::int64_t next = 0, least = -1;  // what was acknowledged
  std::int64_t least_in_log = -1;     // the same, but not beyond the log's end at that time
  std::uint64_t commits = 0;
};

class World {
 public:
  World(std::uint64_t seed, Trace& trace);
  void add_transactions();  // before run()
  void add_consumers();     // likewise
  void add_tiering();       // likewise; it has transactions too
  SeedResult run();

 private:
  template <class... T>
  void say(fmt::format_string<T...> format, T&&... args) {
    if (trace_.on()) trace_.line(events_.now(), fmt::format(format, std::forward<T>(args)...));
  }
  bool chance(std::uint64_t n, std::uint64_t of) { return random_.chance(n, of); }
  Duration between(std::int64_t low_ms, std::int64_t high_ms) {
    return microseconds(random_.between(low_ms * 1000, high_ms * 1000));
  }
  int some_broker() { return static_cast<int>(random_.below(nodes_.size())); }
  void fault(Fault kind) { ++faults_[static_cast<std::size_t>(kind)]; }

  bool weather(Fault kind) const { return weather_[static_cast<std::size_t>(kind)]; }

  // faults.cc
  void draw_weather();
  void problem();
  void strike(Fault kind, Node& node);
  void lose_power(int brokers_hit);
  void pause(Node& node);
  void slow_down(Fault kind, Node& node);
  void cut_off(int broker, bool one_way);
  void damage_disk(Fault kind, Node& node);
  void elected(Node& node);
  void restart_later(Node& node);
  void repeat_markers(ProducerId producer);
  void calm();
  bool may_lose_data() const;

  // succession.cc
  bool leads_events(Node& node);
  void begin_succession();
  void second_leads(Node& node);
  void overtake_second();
  void return_second();
  void end_succession();
  void hold(Node& node, bool power);  // dead until release(); `power`: it loses that
  void release(Node& node);

  // world.cc
  void pass(Duration time);
  bool pass_until(Duration most, const std::function<bool()>& done);
  // All run, and none copies what it lost. Whether a disk is an old one the others tell, so all must have met.
  bool all_vote() const;
  void await_scrub();
  std::size_t replicas_of(const PartitionId& partition) const;
  void two_of_three();
  void end_transactions();
  void all_three();
  ClientWorld client_world();
  void end_tiering();  // tiering.cc
  void explain();      // where each replica stands

  // clients.cc
  void make_clients();
  void administer();
  using Config = wire::CreateTopicsRequest::Topic::Config;
  void make_topic(const std::string& name, int partitions, std::vector<Config> configs = {});
  void find_topic(const std::string& name);
  void look_at_topics(int broker);
  void produce(Producer& producer);
  Buffer next_batch(Producer& producer, Lane& lane);
  void ask_for_leader(Producer& producer, Lane& lane);
  void send(Producer& producer, Lane& lane, Lane::Batch& batch);
  void answered(const Producer& producer, Lane& lane, std::uint32_t crc, const wire::ProduceResponse* response);
  bool drained() const;

  // moves.cc
  void move();
  void reassign(std::vector<wire::AlterPartitionReassignmentsRequest::Topic> topics, const std::function<void()>& done);
  void move_back();

  // deletions.cc
  void delete_records();
  void watch_skips(Node& node);

  // space.cc
  void fill_and_free();
  std::vector<Node*> fill_topic();
  void copy_later(Node& node);
  bool free_space();

  // shrinking.cc
  void shrink();
  void check_voters();
  bool has_voters(std::size_t count);

  // Asks any broker, again and again, until `good` holds of an answer. False: that takes too long.
  template <class Response, class Request>
  bool insist(const Request& request, wire::Version version, std::function<bool(const Response&)> good) {
    const auto done = std::make_shared<bool>(false);
    for (int tries = 0; tries < 20 && !*done && checker_.failure.empty(); ++tries) {
      mover_->call<Response>(some_broker(), request, version, client_timeout, [done, good](const Response* response) {
        *done = *done || (response != nullptr && good(*response));
      });
      pass_until(seconds(2), [&] { return *done; });
    }
    return *done;
  }

  // latest.cc
  void make_latest();
  Buffer next_latest(Producer& producer, Lane& lane);
  void check_latest(Node& node);

  // groups.cc
  void commit(Committer& committer);
  void find_coordinator(Committer& committer);
  void read_offset(Committer& committer);
  void settle_consumers();

  Prng random_;
  Trace& trace_;
  Events events_;
  Net net_;
  std::int16_t replicas_;  // of the topic `events`
  Checker checker_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::vector<std::unique_ptr<Producer>> producers_;
  std::vector<std::unique_ptr<Committer>> committers_;
  std::optional<TransactionClients> transactions_;
  std::optional<ConsumerGroup> consumers_;
  std::optional<Tiering> tiering_;
  std::unique_ptr<Caller> admin_, mover_;
  std::map<std::string, Uuid> topics_;                        // those that clients know to exist
  std::map<std::string, std::optional<std::string>> latest_;  // the last value of each key; none: deleted
  int wanted_topics_ = 1;
  Instant quiet_until_{};   // nobody writes
  Instant silent_until_{};  // nor sends anything again
  struct Succession {
    int first, second = -1;
  };
  std::optional<Succession> succession_;
  std::set<std::pair<int, PartitionId>> skipping_;  // by machine
  std::set<int> held_;                              // machines that are not started before release()
  int flipping_ = 0;                                // the machine whose disk damages what it holds
  int resting_ = -1;                                // the machine that is not started again
  bool old_disk_ = false;                           // was put back
  bool events_deleted_ = false;                     // at the very end, and with it the offsets of groups
  bool faulty_ = true, administering_ = false, ending_ = false, settled_ = false;
  std::array<bool, fault_names.size()> weather_{};
  std::array<std::uint64_t, fault_names.size()> faults_{};
};

}  // namespace edgelog::sim::cluster
