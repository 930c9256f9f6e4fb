#include "cloud-broker/adapters/shard_loop.h"

#include <utility>

#include <filesystem>

#include "cloud-broker/adapters/birth.h"
#include "common/base/assert.h"

namespace edgelog::broker {
namespace {

// As df counts: what only root may use is neither used nor free.
bool is_third_of_disk_free(const std::string& directory) {
  std::error_code failure;
  const std::filesystem::space_info space = std::filesystem::space(directory, failure);
  return !failure && space.available >= (space.capacity - space.free) / 2;
}

}  // namespace

namespace {
constexpr Duration quiet_check = milliseconds(5);
constexpr std::size_t offloaded_max = 1024;  // twice as many as may wait to log in
}  // namespace

ShardLoop::ShardLoop(io::Loop& loop, const Listeners& listeners, io::TcpServerOptions options)
    : loop_(loop),
      listeners_(listeners),
      server_(loop, *this, std::move(options)),
      clients_(server_),
      alarm_(loop,
             [this] {
               alarm_at_ = never;
               shard_->wake(now());
               turn_soon();
             }),
      stopping_(loop, [this] { stop_when_quiet(); }) {}

ShardLoop::~ShardLoop() = default;

At ShardLoop::now() const {
  const At read{io::boottime_now(), io::wall_now()};
  return {read.now, clock_guard_ ? clock_guard_(read.now, read.wall) : read.wall};
}

Status ShardLoop::recover(port::Disk& disk, BrokerSettings settings, const StoreConfig& store,
                          std::span<const Route> routes, std::uint64_t seed, std::function<void(const Error&)> fatal,
                          Replication* cluster) {
  ShardPorts ports{disk, clients_, [this] { turn_soon(); }, std::move(fatal), cluster};
  ports.bucket = bucket_;
  ports.offload = std::bind_front(&ShardLoop::offload, this);
  ports.audit_spool = &audit_file_.emplace(settings.data_directory, ports.offload);
  ports.pause = [this](ConnectionId connection, bool paused) {
    server_.pause(connection, paused);
    turn_soon();  // which sets the alarm for the end of the pause
  };
  settings.has_third_of_disk_free = std::bind_front(is_third_of_disk_free, settings.data_directory);
  StoreConfig config = store;
  config.birth = [directory = settings.data_directory] { return birth_of(directory); };
  auto started = Shard::start(std::move(ports), std::move(settings), config, routes, seed, now());
  if (!started) return std::move(started).error();
  shard_ = std::move(*started);
  return Ok{};
}

Status ShardLoop::listen() {
  TRY(server_.start());
  for (std::size_t index = 0; index < listeners_.ports.size(); ++index)
    shard_->bound_to(port(index), listener_at(index));
  return Ok{};
}

void ShardLoop::opened(ConnectionId connection, const std::string& peer_host) {
  shard_->opened(connection, peer_host, listener_at(server_.entrance_of(connection)));
}

void ShardLoop::request(ConnectionId connection, Ticket ticket, MutableBytes request) {
  const At at = now();
  clients_.request(at.now, connection, ticket, request);
  shard_->request(at, connection, ticket, request);
}

void ShardLoop::closed(ConnectionId connection) {
  clients_.closed(connection);
  shard_->closed(connection);
}

bool ShardLoop::offload(std::function<void()> work, std::function<void()> done) {
  if (offloaded_ >= offloaded_max) return false;
  ++offloaded_;
  if (!worker_) worker_.emplace(2);  // the fewest it takes; background work uses one of them
  worker_->run(port::Urgency::background, [this, work = std::move(work), done = std::move(done)] {
    work();
    loop_.post([this, done] {
      --offloaded_;
      done();
      turn_soon();
    });
  });
  return true;
}

void ShardLoop::turn_soon() {
  if (turn_scheduled_) return;
  turn_scheduled_ = true;
  loop_.post([this] { turn(); });
}

void ShardLoop::turn() {
  turn_scheduled_ = false;
  if (shard_ == nullptr) return;
  shard_->end_of_turn(now());
  wake_when_due();
  if (watch_) watch_();
}

// An alarm that rings too early costs less than one that is set anew in every turn.
void ShardLoop::wake_when_due() {
  const Instant due = shard_->deadline();
  if (due >= alarm_at_) return;
  alarm_at_ = due;
  alarm_.wake_at(due);
}

void ShardLoop::stop(Duration patience, std::function<void(Status)> done) {
  if (stopped_) return;  // it was told so before
  stopped_ = std::move(done);
  // Not from within the shard, whose turn it may be.
  shard_->leave([this, patience] { loop_.post([this, patience] { finish(patience); }); });
  turn_soon();
}

void ShardLoop::finish(Duration patience) {
  stop_by_ = io::boottime_now() + patience;
  server_.stop_accepting();
  shard_->drain();
  turn_soon();
  stopping_.wake_at(io::boottime_now() + quiet_check);
}

void ShardLoop::stop_when_quiet() {
  const Instant at = io::boottime_now();
  if (at < stop_by_ && !(shard_->idle() && server_.quiet())) return stopping_.wake_at(at + quiet_check);
  server_.close_all();
  shard_->close(stopped_);
}

}  // namespace edgelog::broker
