// The simulator `restore`: one broker, or three to five, are copied at different moments while clients work, and put
// back, also twice from the same copies. See tests/sim/README.md, "Restore".
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "cloud-broker/cluster/salvager.h"
#include "cloud-broker/log/sealed.h"
#include "cloud-broker/partition/leaps.h"
#include "common/wire/all.h"
#include "common/wire/backup.h"
#include "tests/sim/cluster/caller.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/support/batches.h"
#include "tests/support/store_world.h"

namespace edgelog::sim::cluster {
namespace {

using edgelog::broker::Leading;
using wire::ErrorCode;

enum RestoreFault : unsigned char { copies_put_back, same_copies_again, killed_in_recovery, lone_copy, lone_snapshot };
enum RestoreCheck : unsigned char { epochs_rise, fork_is_told, offsets_within, readers_move };

// Counts the checks and keeps the first failure.
struct RestoreChecker {
  SeedResult result{{}, {}, std::vector<std::uint64_t>(5), std::vector<std::uint64_t>(4)};

  void expect(bool holds, RestoreCheck check, const std::string& otherwise) {
    ++result.checks[check];
    if (!holds && result.failure.empty()) result.failure = otherwise;
  }
  bool failed() const { return !result.failure.empty(); }
};

class RestoredCluster {
 public:
  RestoredCluster(std::uint64_t seed, Trace& trace, RestoreChecker& check_outcome)
      : random_(seed),
        net_(events_, random_, static_cast<int>(random_.between(3, 5))),
        trace_(trace),
        restore_checker_(check_outcome) {
    net_.start(outside);
    const Node::Told told{[](Node&) {}, [](Node&) {},
                          [this](const std::string& why) { restore_checker_.result.failure = why; },
                          [this](const std::string& line) { say(line); }};
    for (int each = 0; each < net_.size(); ++each)
      nodes_.push_back(std::make_unique<Node>(each, events_, net_, random_, told));
    for (auto& node : nodes_) node->start();
    reconnect();
  }

  Duration run() {
    wire::CreateTopicsRequest create;
    create.topics.push_back({topic, partitions, static_cast<std::int16_t>(random_.between(1, 3)), {}, {}});
    ask<wire::CreateTopicsResponse>([] { return 0; }, create, 7,
                                    [this](const auto& response) {
                                      topic_id_ = response.topics.at(0).topic_id;
                                      return response.topics.at(0).error_code;
                                    });
    for (auto& node : nodes_) {
      work();
      node->kill(false);
      node->back_up();
      node->start();
      settle();
    }
    for (std::int64_t round = 0, rounds = random_.between(1, 3); round < rounds && !restore_checker_.failed();
         ++round) {
      ++restore_checker_.result.faults[round == 0 ? copies_put_back : same_copies_again];
      work();
      restore();
    }
    return events_.now() - Instant{};
  }

 private:
  static constexpr const char* topic = "events";
  static constexpr std::int32_t partitions = 4;
  static constexpr std::array<const char*, 4> groups{"a", "b", "c", "d"};
  struct Position {
    LeaderEpoch epoch;
    Offset end;
  };

  void say(const std::string& line) {
    if (trace_.on()) trace_.line(events_.now(), line);
  }
  void pass(Duration time) {
    for (const Instant until = events_.now() + time; events_.step(until);) {
    }
  }
  void reconnect() { callers_.push_back(std::make_unique<Caller>(events_, net_, random_)); }
  void settle() {
    pass(seconds(3));
    const auto has_problem = [](const auto& node) { return !node->running() || !node->cluster().problem().empty(); };
    for (int i = 0; i < 120 && std::ranges::any_of(nodes_, has_problem); ++i) pass(milliseconds(500));
    reconnect();
  }

  // Repeats the request until `take` finds no error in the response.
  template <class Response, class Request>
  void ask(const std::function<int()>& broker, const Request& request, wire::Version version,
           const std::function<ErrorCode(const Response&)>& take) {
    ErrorCode last = ErrorCode::network_exception;
    for (int attempt = 0; attempt < 300 && !restore_checker_.failed(); ++attempt) {
      std::optional<ErrorCode> answer;
      callers_.back()->call<Response>(broker(), request, version, seconds(5), [&](const Response* response) {
        answer = response != nullptr ? take(*response) : ErrorCode::network_exception;
      });
      while (!answer.has_value()) pass(milliseconds(2));
      last = *answer;
      if (last == ErrorCode::none) return;
      pass(milliseconds(100));
    }
    if (!restore_checker_.failed())
      restore_checker_.result.failure =
          fmt::format("{} keeps failing with {}", Request::api.name, wire::error_name(last));
  }
  std::function<int()> any_broker() {
    return [this] { return static_cast<int>(random_.below(nodes_.size())); };
  }
  std::function<int()> coordinator(const std::string& key, std::int8_t type) {
    return [this, key, type] {
      wire::FindCoordinatorRequest request;
      request.key = key;
      request.key_type = type;
      int machine = 0;
      ask<wire::FindCoordinatorResponse>(any_broker(), request, 3, [&machine](const auto& response) {
        machine = std::max(0, response.node_id.value() - 1);
        return response.error_code;
      });
      return machine;
    };
  }
  int leader_of(std::int32_t index) {
    for (int attempt = 0; attempt < 300; ++attempt, pass(milliseconds(100)))
      for (const auto& node : nodes_)
        if (node->running() && node->cluster().leading({topic_id_, PartitionIndex{index}}) == Leading::yes)
          return node->machine();
    if (!restore_checker_.failed()) restore_checker_.result.failure = fmt::format("partition {} has no leader", index);
    return 0;
  }
  Position list_offset(std::int32_t index, std::int64_t timestamp, std::int8_t isolation = 0) {
    wire::ListOffsetsRequest request;
    request.isolation_level = isolation;
    request.topics.push_back({topic, {{PartitionIndex{index}, LeaderEpoch{-1}, timestamp}}});
    Position found;
    ask<wire::ListOffsetsResponse>([&] { return leader_of(index); }, request, 5,
                                   [&found](const auto& response) {
                                     const auto& answer = response.topics.at(0).partitions.at(0);
                                     found = {answer.leader_epoch, answer.offset};
                                     return answer.error_code;
                                   });
    return found;
  }
  Position end_of(std::int32_t index) { return list_offset(index, -1); }

  void produce(std::int32_t index, const testing::BatchSpec& spec, std::optional<std::string> transaction = {}) {
    const Buffer batch = testing::make_batch(spec);
    wire::ProduceRequest request;
    request.transactional_id = std::move(transaction);
    request.topics.push_back({topic, {{PartitionIndex{index}, Bytes(batch)}}});
    ask<wire::ProduceResponse>([&] { return leader_of(index); }, request, 9,
                               [](const auto& response) { return response.topics.at(0).partitions.at(0).error_code; });
  }
  void write_everywhere(int records) {
    for (std::int32_t index = 0; index < partitions; ++index) produce(index, {.records = records});
  }
  void commit_ends(const std::string& group) {
    wire::OffsetCommitRequest request;
    request.group_id = group;
    request.topics.emplace_back().name = topic;
    for (std::int32_t index = 0; index < partitions; ++index)
      request.topics[0].partitions.push_back({PartitionIndex{index}, end_of(index).end, LeaderEpoch{-1}, -1, ""});
    ask<wire::OffsetCommitResponse>(coordinator(group, 0), request, 7, [](const auto& response) {
      return response.topics.at(0).partitions.at(0).error_code;
    });
  }
  // The transaction stays open until the next call, so each copy is taken within another one.
  void next_transaction() {
    if (open_) {
      ask<wire::EndTxnResponse>(coordinator(open_->transactional_id, 1), *open_, 3,
                                [](const auto& response) { return response.error_code; });
    }
    const std::string id = fmt::format("transaction-{}", ++transactions_);
    open_ = {id, no_producer, ProducerEpoch{0}, random_.chance(2, 3)};
    ask<wire::InitProducerIdResponse>(coordinator(id, 1), wire::InitProducerIdRequest{id, wire::Millis{90'000}}, 4,
                                      [this](const auto& response) {
                                        open_->producer_id = response.producer_id;
                                        open_->producer_epoch = response.producer_epoch;
                                        return response.error_code;
                                      });
    wire::AddPartitionsToTxnRequest add{id, open_->producer_id, open_->producer_epoch, {{topic, {}}}};
    for (std::int32_t index = 0; index < partitions; ++index) add.topics[0].partitions.emplace_back(index);
    ask<wire::AddPartitionsToTxnResponse>(coordinator(id, 1), add, 3, [](const auto& response) {
      return response.topics.at(0).partitions.at(0).error_code;
    });
    for (std::int32_t index = 0; index < partitions; ++index)
      produce(index,
              {.producer = add.producer_id, .epoch = add.producer_epoch.value(), .sequence = 0, .transactional = true},
              id);
  }
  void work() {
    next_transaction();
    write_everywhere(static_cast<int>(random_.between(1, 9)));
    for (const char* const group : groups) commit_ends(group);
    pass(milliseconds(random_.between(0, 2000)));
  }

  void restore() {
    std::array<Position, partitions> before{}, after{};
    for (std::int32_t index = 0; index < partitions; ++index)
      before.at(static_cast<std::size_t>(index)) = end_of(index);
    open_.reset();
    for (auto& node : nodes_) node->kill(false);
    say("all copies are put back");
    pass(milliseconds(random_.between(1000, 5000)));
    for (auto& node : nodes_) {
      node->return_disk();
      node->back_up();  // for the next restore
      ASSERT(edgelog::broker::cluster::consent_to_loss(node->disk()));
      node->start();
    }
    if (random_.chance(1, 3)) {
      ++restore_checker_.result.faults[killed_in_recovery];
      pass(milliseconds(random_.between(0, 1500)));
      Node& node = *nodes_[random_.below(nodes_.size())];
      node.kill(false);
      node.start();
    }
    reconnect();
    for (std::int32_t index = 0; index < partitions; ++index) after.at(static_cast<std::size_t>(index)) = end_of(index);
    write_everywhere(100);  // past all that was lost
    for (std::int32_t index = 0; index < partitions && !restore_checker_.failed(); ++index)
      check_outcome(index, before.at(static_cast<std::size_t>(index)), after.at(static_cast<std::size_t>(index)));
    await_readers();
  }

  // Markers may follow the fork before its end is seen, so `after` is an upper bound.
  void check_outcome(std::int32_t index, Position before, Position after) {
    restore_checker_.expect(
        after.epoch > before.epoch && after.epoch.value() < edgelog::broker::epochs_end, epochs_rise,
        fmt::format("partition {}: epoch {} follows {}", index, after.epoch.value(), before.epoch.value()));
    const Offset fork = list_offset(index, wire::went_back_since_epoch + before.epoch.value()).end;
    const auto [first, added] = forks_.try_emplace(index, fork);
    restore_checker_.expect(
        fork > Offset{0} && fork <= after.end && after.end - fork <= 2 * net_.size() && fork == first->second,
        fork_is_told,
        fmt::format("partition {}: went back to {}, but ended at {}", index, fork.value(), after.end.value()));
    for (const char* const group : groups) {
      wire::OffsetFetchRequest request;
      request.group_id = group;
      request.topics.emplace().push_back({topic, {PartitionIndex{index}}});
      ask<wire::OffsetFetchResponse>(coordinator(group, 0), request, 7, [&](const auto& response) {
        if (response.error_code != ErrorCode::none) return response.error_code;
        const Offset offset = response.topics.at(0).partitions.at(0).committed_offset;
        restore_checker_.expect(offset > Offset{0} && offset <= fork, offsets_within,
                                fmt::format("group {} is at {} in partition {}, which went back to {}", group,
                                            offset.value(), index, fork.value()));
        return ErrorCode::none;
      });
    }
  }

  void await_readers() {
    for (std::int32_t index = 0; index < partitions && !restore_checker_.failed(); ++index) {
      const auto stuck = [&] { return list_offset(index, -1, 1).end < end_of(index).end; };
      for (int i = 0; i < 40 && stuck(); ++i) pass(seconds(3));  // longer than the transactions' timeout
      restore_checker_.expect(!stuck(), readers_move, fmt::format("partition {}: a transaction stays open", index));
    }
  }

  Prng random_;
  Events events_;
  Net net_;
  Trace& trace_;
  RestoreChecker& restore_checker_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::vector<std::unique_ptr<Caller>> callers_;
  Uuid topic_id_{};
  std::optional<wire::EndTxnRequest> open_;
  int transactions_ = 0;
  std::map<std::int32_t, Offset> forks_;  // the same copies give the same ones
};

// A single broker lives on after its copy is taken, and is taken back to it several times, minutes or weeks later.
void restore_lone_broker(std::uint64_t seed, RestoreChecker& check_outcome) {
  Prng random(seed);
  const bool snapshot = random.chance(1, 4);  // the file system shows no sign of a copy
  std::map<std::string, Buffer> copy;
  WallMillis wall{1'700'000'000'000};
  LeaderEpoch highest{-1};
  Offset copied_end;
  for (int life = 0; life < 4 && !check_outcome.failed(); ++life) {
    testing::StoreWorld world;
    for (const auto& [path, bytes] : copy) {
      for (auto slash = path.find('/'); slash != std::string::npos; slash = path.find('/', slash + 1))
        ASSERT(world.disk.make_directory(path.substr(0, slash)));
      world.disk.close(*edgelog::broker::disklog::write_file(world.disk, path, bytes));
    }
    const std::int64_t wait_ms = random.chance(1, 2) ? 600'000 : 30LL * 86'400'000;
    world.wall = wall + milliseconds(random.between(wait_ms / 2, wait_ms));
    world.config.birth = [&] { return edgelog::broker::Birth{world.wall, snapshot ? "same" : std::to_string(life)}; };
    world.open();
    const auto id = testing::partition_id(1);
    if (life > 0) {
      ++check_outcome.result.faults[snapshot ? lone_snapshot : lone_copy];
      const auto& restored = *world.store->find(id);
      check_outcome.expect(
          restored.leader_epoch() > highest && restored.leader_epoch().value() < edgelog::broker::epochs_end,
          epochs_rise, fmt::format("alone: epoch {} follows {}", restored.leader_epoch().value(), highest.value()));
      check_outcome.expect(edgelog::broker::went_back_to(restored.epochs(), highest, true) == copied_end, fork_is_told,
                           "alone: the fork is not told");
    } else {
      world.append(world.create(1), {.records = 5});
      world.commit();
      copied_end = world.store->find(id)->end();
      world.close();
      for (const std::string& path : world.disk.files()) copy[path] = *world.disk.contents(path);
      world.open();
    }
    for (std::int64_t starts = random.between(0, 3); starts > 0; --starts) {
      world.append(*world.store->find(id), {});
      world.commit();
      world.wall = world.wall + milliseconds(random.between(0, 200'000));
      world.kill();
      world.open();
    }
    highest = world.store->find(id)->leader_epoch();
    wall = world.wall;
  }
}

SeedResult run_restores(std::uint64_t seed, Trace& trace) {
  RestoreChecker check_outcome;
  restore_lone_broker(seed, check_outcome);
  if (!check_outcome.failed()) check_outcome.result.simulated = RestoredCluster(seed, trace, check_outcome).run();
  return check_outcome.result;
}

}  // namespace

Kind restore_kind() {
  return {"restore",
          {"copies of a cluster put back", "the same copies put back again", "kill during the recovery",
           "a single broker's copy put back", "a single broker's snapshot put back"},
          {"epochs rise", "the fork is told", "no offset lies beyond the fork", "readers move on"},
          run_restores};
}

}  // namespace edgelog::sim::cluster
