#include "tests/sim/cluster/node.h"

#include "cloud-broker/log/sealed.h"
#include "cloud-broker/server/handlers/table.h"

namespace edgelog::sim::cluster {

namespace shard = edgelog::broker;

namespace {
constexpr std::uint64_t reserve_bytes = 256 << 10;

void copy_files(testing::SimDisk& from, testing::SimDisk& to) {
  for (const std::string& path : from.files()) {
    for (auto slash = path.find('/'); slash != std::string::npos; slash = path.find('/', slash + 1))
      ASSERT(to.make_directory(path.substr(0, slash)));
    to.close(*shard::disklog::write_file(to, path, *from.contents(path)));
  }
}
}  // namespace

// Clients' requests, with the time that they come.
class Node::Serve final : public Service {
 public:
  explicit Serve(Node& node) : node_(node) {}
  void opened(ConnectionId connection, const std::string& host) override { node_.shard_->opened(connection, host); }
  void request(ConnectionId connection, Ticket ticket, MutableBytes request) override {
    node_.shard_->request(node_.at(), connection, ticket, request);
  }
  void closed(ConnectionId connection) override { node_.shard_->closed(connection); }

 private:
  Node& node_;
};

Node::Node(int machine, Events& events, Net& net, Prng& random, Told told)
    : machine_(machine),
      events_(events),
      net_(net),
      random_(random),
      told_(std::move(told)),
      clients_(net, machine, kafka_port),
      peers_(net, machine, peer_port),
      links_(net, machine),
      service_(std::make_unique<Serve>(*this)) {
  watch_disk();
}

void Node::lose_disk() {
  old_disk_ = std::exchange(disk_, std::make_unique<testing::SimDisk>());
  old_clock_file_ = std::exchange(clock_file_, std::nullopt);
  watch_disk();
}

void Node::back_up() {
  old_clock_file_ = clock_file_;
  old_disk_ = std::make_unique<testing::SimDisk>();
  copy_files(*disk_, *old_disk_);
}

void Node::copy_disk_of(Node& other) {
  clock_file_ = other.clock_file_;
  disks_returned_ = other.disks_returned_;
  copy_files(*other.disk_, *disk_);
}

bool Node::return_disk() {
  if (!old_disk_) return false;
  disk_ = std::move(old_disk_);
  ++disks_returned_;
  clock_file_ = old_clock_file_;
  empty_disk();
  watch_disk();
  return true;
}

bool Node::flip_bit() {
  const auto partitions = shard_->store().all();
  const auto* const partition = partitions[random_.below(partitions.size())];
  const std::string path = shard::disklog::partition_path(partition->id());
  const auto names = disk_->list(path);
  if (!names || !partition->damage().empty()) return false;
  for (const std::string& name : *names) {
    if (!name.ends_with(".log")) continue;
    const auto file = disk_->open(path + "/" + name, port::OpenMode::existing);
    if (!file) continue;
    const auto size = disk_->size(*file);
    disk_->close(*file);
    // At its beginning: in the last round before a crash it would pass for a torn write.
    const std::uint64_t old = size ? *size / 4 : 0;
    if (old == 0 || random_.chance(1, 2)) continue;
    told_.say("a bit flips in " + path + "/" + name);
    disk_->flip_bit(path + "/" + name, random_.below(old), static_cast<unsigned>(random_.below(8)));
    return true;
  }
  return false;
}

void Node::watch_disk() {
  disk_->on_operation([this](std::string_view, std::string_view) {
    if (dies_after_ == 0 || --dies_after_ != 0 || dying_) return;
    disk_->freeze();
    die_soon(true);
  });
}

void Node::make_cluster() {
  shard::cluster::Self self;
  self.cluster_id = cluster_id;
  self.node = id();
  self.client_host = advertised.value_or(std::to_string(machine_));
  self.client_port = kafka_port;
  self.secret = "not a secret";
  for (int other = 0; other < net_.size(); ++other)
    if (other != machine_) self.peers[NodeId{other + 1}] = {std::to_string(other), peer_port};
  self.clock_jumps = &clock_->history().jumps;
  self.count_time_except = [this](std::span<const ClockJump> skipped) { clock_->count_except(skipped); };
  self.fresh_nonce = [this] {
    Uuid nonce;
    store_big(nonce.data(), random_.next());
    store_big(nonce.data() + sizeof(std::uint64_t), random_.next());
    return nonce;
  };
  cluster_alarm_ = std::make_unique<SimTimer>(events_, net_, machine_, [this] { cluster_->on_alarm(); });
  cluster_ = std::make_unique<shard::cluster::Cluster>(
      std::move(self),
      shard::cluster::ClusterPorts{links_, peers_, *cluster_alarm_, [this] { return wall(); }, *reserve_},
      random_.next());
}

shard::BrokerSettings Node::broker_settings() {
  shard::BrokerSettings settings;
  settings.node = id();
  settings.advertised_host = std::to_string(machine_);
  settings.advertised_port = kafka_port;
  settings.auto_create_topics = false;
  settings.groups.consumer_session_timeout = seconds(6);
  settings.controller.offsets_partitions = 2;
  settings.controller.producer_id_block = 3;
  for (int each = 0; each < net_.size() && !single; ++each) settings.controller.nodes.emplace_back(each + 1);
  settings.controller.reachable = [this](NodeId node) { return cluster_->member(node).has_value(); };
  settings.count_skipped_time = [this] { clock_->count_except({}); };
  settings.tier = tier_settings;
  return settings;
}

void Node::start() {
  if (shard_ != nullptr) return told_.failed("the simulator starts broker " + std::to_string(machine_ + 1) + " twice");
  net_.start(machine_);
  seen.clear();
  dying_ = turn_ = stopping_ = false;
  clients_.accepts = true;
  syncing_ = 0;
  reserve_ = std::make_unique<shard::disklog::ReserveDisk>(*disk_, reserve_bytes);
  clock_.emplace(clock_file_, shard::cluster::ClockGuard::Mode::cluster);
  make_cluster();
  alarm_ = std::make_unique<SimTimer>(events_, net_, machine_, [this] {
    if (!dying_ && shard_->store().deadline() <= events_.now()) told_.sweeps(*this);
    shard_->wake(at());
    turn_soon();
  });
  shard::StoreConfig store;
  store.clock_jumps = &clock_->history().jumps;
  store.cluster_id = cluster_->id();
  store.journal_file_bytes = 64 << 10;
  store.birth = [this] { return shard::Birth{at().wall, std::to_string(disks_returned_)}; };
  store.journal_files = 3;
  store.direct_bytes = 10'000;
  store.free_bytes_min = reserve_bytes;
  store.checkpoint_idle = milliseconds(500);
  store.maintenance_interval = seconds(1);
  store.compaction_step_bytes = 200;         // so that faults come within a pass
  if (bucket) store.aborted_ranges_max = 2;  // so that uploads and reads search the log for the others
  shard::ShardPorts ports{*reserve_, clients_, [this] { turn_soon(); },
                          [this](const Error& error) { refused("goes on", error); }, single ? nullptr : cluster_.get()};
  ports.bucket = bucket.get();
  auto made =
      shard::Shard::start(std::move(ports), broker_settings(), store, shard::handler_table(), random_.next(), at());
  if (dying_) return;  // while it started
  if (!made) return refused("starts", made.error());
  shard_ = std::move(*made);
  clock_->opened({std::exchange(restored, false), shard_->store().newest_append()});
  clients_.service = service_.get();
  peers_.service = cluster_.get();
  turn_soon();
}

void Node::turn_soon() {
  if (std::exchange(turn_, true)) return;
  const Duration busy{random_.between(microseconds(5).value(), weather.turn_max.value())};
  net_.run_on(machine_, events_.now() + busy, [this] { turn(); });
}

void Node::turn() {
  turn_ = false;
  if (shard_ == nullptr || dying_) return;
  shard_->end_of_turn(at());
  alarm_->wake_at(shard_->deadline());
  tend_disk();
  if (!dying_) told_.turned(*this);
}

void Node::tend_disk() {
  while (syncing_ < disk_->pending()) {
    ++syncing_;
    const bool slow = weather.slow_syncs && random_.chance(1, 20);
    const std::int64_t most = slow ? 400'000'000 : weather.sync_max.value();
    const Duration takes = nanoseconds(random_.between(20'000, most));
    net_.run_on(machine_, events_.now() + weather.sync_delay + takes, [this] { end_sync(); });
  }
}

void Node::end_sync() {
  if (dying_) return;
  if (weather.hung) return net_.run_on(machine_, events_.now() + milliseconds(100), [this] { end_sync(); });
  --syncing_;
  disk_->complete();
  tend_disk();
}

// Only a disk that fails or is full may end the process.
void Node::refused(const std::string& what, const Error& why) {
  if (dying_) return;  // nothing reaches its disk any more
  if (disk_->sync_failed() || (full_ && why.code == Code::full)) return die_soon(false);
  told_.failed("broker " + std::to_string(machine_ + 1) + " no longer " + what + ": " + why.what);
}

void Node::fill_disk(std::uint64_t room) {
  full_ = true;
  disk_->set_capacity(disk_->used_bytes() + room);
}

void Node::empty_disk() {
  full_ = false;
  disk_->set_capacity(std::uint64_t{1} << 40);
  disk_->no_faults();
}

// The same steps as ShardLoop's.
void Node::stop() {
  stopping_ = true;
  shard_->leave([this] { net_.run_on(machine_, events_.now(), [this] { drain(); }); });
  turn_soon();
}

void Node::drain() {
  clients_.accepts = false;
  shard_->drain();
  turn_soon();
  close_when_quiet(events_.now() + seconds(5));
}

void Node::close_when_quiet(Instant by) {
  if (dying_) return;
  if (events_.now() < by && !shard_->idle())
    return net_.run_on(machine_, events_.now() + milliseconds(10), [this, by] { close_when_quiet(by); });
  net_.close_all(clients_);
  shard_->close([this](const Status& closed) {
    if (dying_) return;
    if (!closed) return refused("stops", closed.error());
    // All of it is durable now.
    die_soon(random_.chance(1, 2));
  });
}

void Node::kill(bool power) {
  if (running()) die(power);
}

void Node::die_soon(bool power) {
  if (std::exchange(dying_, true)) return;
  events_.at(events_.now(), [this, life = lives_, power] {
    if (life == lives_) die(power);
  });
}

void Node::die(bool power) {
  ++lives_;
  told_.say("broker " + std::to_string(machine_ + 1) + (power ? " loses power" : " is gone"));
  clients_.service = peers_.service = nullptr;
  dying_ = true;
  net_.kill(machine_, power);
  if (shard_ != nullptr) clock_file_ = clock_->history();
  shard_.reset();
  cluster_.reset();
  alarm_.reset();
  cluster_alarm_.reset();
  dies_after_ = 0;
  if (power)
    disk_->power_cut(random_, weather.survival);
  else
    disk_->kill();
  told_.ended(*this);
}

}  // namespace edgelog::sim::cluster
