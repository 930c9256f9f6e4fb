#include "cloud-broker/adapters/cluster_recover.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cloud-broker/adapters/threaded_bucket.h"
#include "cloud-broker/cluster/proof.h"
#include "cloud-broker/cluster/salvager.h"
#include "cloud-broker/cluster/survivor_history.h"
#include "cloud-broker/partition/start_record.h"
#include "common/io/loop.h"
#include "common/io/posix_disk.h"

namespace edgelog::broker {

namespace {

constexpr const char* recovery_choices = R"(
Nothing was changed. A single lost broker needs no recovery: start it with an empty directory.
Otherwise choose:

  recover together   On each broker that lost data or was restored from a backup. Once all brokers
                     run, each partition continues from its best replica, or from the bucket.
                     Lost: topics that no broker has, and records that the bucket lacks too.
  recover alone      On the last broker, if the others cannot be started. It continues by itself.
                     Lost: everything that is not listed above, even if it was acknowledged.
)";

constexpr std::string_view recovery_with_bucket = R"(
Tiered partitions continue at the end of their history in {0}.
The bucket may also have topics that no broker knows any more. A recovery does not bring those back:
`edgelog restore --take-over` afterwards sets them aside for `edgelog topic undelete`, or
`edgelog restore {0}` restores all that the bucket has instead.
)";

constexpr const char* recovered_together = R"(
Once all brokers run, each partition continues from its best replica, or from the bucket if that has more. The log names the offsets.
Lost: topics that no broker has, and records and offsets that the bucket lacks too, even if they were acknowledged.
A damaged replica counts as empty and is overwritten, even by a shorter one: copy its files first to keep them.
The brokers lower group offsets beyond a partition's end and abort transactions that no coordinator knows; they log each.
Users, passwords and rights are those of the newest copy: repeat any later removal.
Next: repeat this on every other broker that lost data or was restored, start all, and restart the clients.
)";

constexpr const char* recovered_alone = R"(
This broker now continues by itself, as a new cluster that the old members refuse.
Lost: everything that is not listed above, even if it was acknowledged.
Users, passwords and rights are those of this copy: repeat any later removal.
Next: start it, and restart the clients. Other brokers join it with empty data directories.
)";

Status check_owner(const std::string& directory) {
  struct stat about{};
  if (stat(directory.c_str(), &about) != 0)
    return Error{Code::not_found, "no such directory; name the broker's with --config or --data"};
  if (geteuid() != 0 || about.st_uid == 0) return Ok{};
  return Error{Code::invalid,
               fmt::format("the broker could not open files that root creates; use sudo -u '#{}'", about.st_uid)};
}

std::string holding_text(const cluster::SurvivingPartition& partition) {
  using State = cluster::SurvivingPartition::State;
  if (partition.state == State::absent) return "NOTHING: not on this broker";
  if (partition.state == State::damaged) return "NOTHING: damaged";
  const std::string records = partition.start == partition.end
                                  ? "no records"
                                  : fmt::format("offsets {} to {}", partition.start.value(), partition.end.value() - 1);
  return partition.state == State::whole ? records : records + " (an old or unfinished copy)";
}

void print_holdings(const Store& store, const cluster::Survivor& survivor) {
  fmt::print("Broker {} of cluster {} holds:\n", store.identity().node.value(), store.identity().cluster_id);
  for (std::size_t index = 0; index < survivor.partitions.size(); ++index) {
    std::string text = holding_text(survivor.partitions[index]);
    if (index < survivor.histories.size())
      if (const auto& history = survivor.histories[index]; history && history->start < history->end)
        text += fmt::format("; the bucket has offsets {} to {}", history->start.value(), history->end.value() - 1);
    fmt::print("  {:<32} {}\n", survivor.partitions[index].name, text);
  }
}

// Starts something, and runs the bucket and the store until it calls back.
Status await_recovery(io::Loop& loop, Store& store, const std::function<void(const tier::Bucket::Done<Ok>&)>& start) {
  const auto outcome = std::make_shared<std::optional<Status>>();
  start([outcome](Status status) { *outcome = std::move(status); });
  for (store.end_of_turn(); !*outcome && !store.failed(); store.end_of_turn()) loop.run_one();
  return *outcome ? **outcome : Error{Code::io, "the disk failed; repair it and repeat the command"};
}

Status read_histories(io::Loop& loop, std::optional<ThreadedBucket>& bucket, cluster::Survivor& survivor) {
  if (std::ranges::none_of(survivor.partitions, [](const auto& each) { return each.tier.has_value(); })) return Ok{};
  if (!bucket) {
    fmt::print("Topics are tiered. Pass the broker's settings with [remote], so that the bucket is read too.\n");
    return Ok{};
  }
  std::optional<Status> found;
  cluster::find_histories(*bucket, survivor, [&found](Status status) { found = std::move(status); });
  while (!found) loop.run_one();
  if (*found) return Ok{};
  return Error{found->error().code,
               fmt::format("The bucket may have more than this broker, but cannot be read: {}. To do without it, "
                           "pass --remote-url ''",
                           found->error().what)};
}

Result<std::unique_ptr<Store>> open_stopped(port::Disk& disk, NodeId node, bool inspect) {
  // Opening a store would create one.
  const auto meta = disk.open(disklog::meta_file, port::OpenMode::existing);
  if (!meta) return meta.error().code == Code::not_found ? Error{Code::not_found, "it holds no data"} : meta.error();
  disk.close(*meta);
  StoreConfig config;
  config.node = node;
  config.replicated = true;
  config.inspect = inspect;
  auto store = Store::open(disk, config, {}, io::boottime_now());
  if (!store && store.error().code == Code::locked) return Error{Code::locked, "a broker is using it; stop that first"};
  return store;
}

Status recover_alone(io::Loop& loop, port::Disk& disk, Store& store) {
  const std::string id =
      cluster::derive_cluster_id(disklog::hex(store.identity().directory), std::to_string(io::wall_now().value()));
  TRY(cluster::continue_alone(store, disk, id));
  std::optional<Status> closed;
  store.close([&closed](Status status) { closed = std::move(status); });
  while (!closed && !store.failed()) loop.run_one();
  if (!closed) return Error{Code::io, "the disk failed; repair it and repeat the command"};
  TRY(*closed);
  TRY(mark_as_restored(disk));
  fmt::print("{}", recovered_alone);
  return Ok{};
}

}  // namespace

std::optional<Recovery> take_recovery(std::vector<const char*>& arguments) {
  const auto take = [&arguments](std::string_view word) {
    const bool found = arguments.size() > 1 && arguments[1] == word;
    if (found) arguments.erase(arguments.begin() + 1);
    return found;
  };
  if (!take("recover")) return std::nullopt;
  if (take("together")) return Recovery::together;
  return take("alone") ? Recovery::alone : Recovery::show;
}

Status recover(Recovery how, const std::string& directory, NodeId node, const RemoteConfig& remote) {
  TRY(check_owner(directory));
  io::Loop loop;
  auto disk = io::PosixDisk::open(directory, [&loop](std::function<void()> work) { loop.post(std::move(work)); });
  if (!disk) return std::move(disk).error();
  auto store = open_stopped(**disk, node, how != Recovery::alone);
  if (!store && store.error().code != Code::not_found) return std::move(store).error();
  auto opened = remote.open();
  if (!opened) return std::move(opened).error();
  std::optional<ThreadedBucket> bucket;
  if (*opened) bucket.emplace(loop, remote.bucket, std::move(*opened));
  auto listed = store ? cluster::surviving_partitions(**store) : store.error();
  cluster::Survivor survivor{listed ? *listed : std::vector<cluster::SurvivingPartition>()};
  const Status found = listed ? read_histories(loop, bucket, survivor) : Ok{};
  if (listed) print_holdings(**store, survivor);
  if (bucket) fmt::print(recovery_with_bucket, bucket->name());
  if (how == Recovery::alone) {
    TRY(listed);
    TRY(found);
    if (bucket)
      TRY(await_recovery(loop, **store, [&](const auto& done) {
        cluster::catch_up_with_histories(*bucket, **store, survivor, done);
      }));
    return recover_alone(loop, **disk, **store);
  }
  if (!listed) fmt::print("{}: {}.\n", directory, listed.error().what);
  if (!found) fmt::print("{}.\n", found.error().what);
  if (how == Recovery::together && listed) TRY(mark_as_restored(**disk));
  if (how == Recovery::together) TRY(cluster::consent_to_loss(**disk));
  fmt::print("{}", how == Recovery::together ? recovered_together : recovery_choices);
  return Ok{};
}

}  // namespace edgelog::broker
