#pragma once
// A transactional producer that commits, aborts, restarts, oversleeps its timeout, and writes after its own abort.
// After a lost response it takes a new epoch, since the classic protocol lets a delayed request act on the next
// transaction of the same epoch.
#include <functional>
#include <string>

#include "common/wire/produce.h"
#include "tests/sim/cluster/caller.h"
#include "tests/sim/cluster/ledger.h"

namespace edgelog::sim::cluster {

struct ClientWorld {
  Events& events;
  Net& net;
  Prng& random;
  Checker& checker;
  std::function<void(const std::string&)> say;
  std::function<bool()> quiet;  // nobody is to write now
  // Delivers the producer's latest markers again, as a deposed coordinator or a retry may.
  std::function<void(ProducerId)> repeat_markers;
};

class Transactor {
 public:
  Transactor(ClientWorld& world, Ledger& ledger, std::string id);
  void stop() { stopped_ = true; }  // in the middle of its transaction
  std::uint64_t commits() const { return commits_; }

 private:
  enum class Step : unsigned char { find, init, read_offset, add, add_offsets, commit_offset, write, end };

  void act();
  void act_soon(std::int64_t most_ms);
  // Tries the brokers in turn, beginning with `broker`; on success calls `then`.
  template <class Response, class Request, class Then>
  void ask(int& broker, const Request& request, wire::Version version, Then then);
  void failed(int& broker, wire::ErrorCode error);
  void find();
  void init();
  void read_offset();
  void add();
  void commit_offset();
  wire::ProduceRequest next_write();
  void write();
  void end();

  ClientWorld& world_;
  Ledger& ledger_;
  Caller caller_;
  const std::string id_;  // of its group too
  const wire::Millis timeout_;
  Step step_ = Step::find;
  ProducerId producer_;
  ProducerEpoch epoch_;
  int coordinator_ = 0, group_coordinator_ = 0;
  std::array<int, ledger_places.size()> leaders_{};
  std::array<std::int32_t, ledger_places.size()> sequences_{};
  std::size_t place_ = 0;
  Buffer batch_;
  Ledger::Number number_ = -1, offset_ = -1;
  bool commit_ = false, needs_epoch_ = false, stopped_ = false;
  std::uint64_t commits_ = 0;
};

}  // namespace edgelog::sim::cluster
