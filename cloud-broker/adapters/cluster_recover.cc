#include "cloud-broker/adapters/cluster_recover.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cloud-broker/adapters/recovery_report.h"
#include "cloud-broker/adapters/threaded_bucket.h"
#include "cloud-broker/cluster/proof.h"
#include "cloud-broker/cluster/salvager.h"
#include "cloud-broker/cluster/survivor_history.h"
#include "cloud-broker/partition/start_record.h"
#include "cloud-broker/restore/drivers/reader_notes.h"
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

constexpr const char* recovered_together = R"(
Once all brokers run, each partition continues from its best replica, or from the bucket if that has more. The log names the offsets.
Lost: topics that no broker has, and records and offsets that the bucket lacks too, even if they were acknowledged.
A damaged replica counts as empty and is overwritten, even by a shorter one: copy its files first to keep them.
Queries compute lost results again; `edgelog status` names other groups that are ahead of what they wrote.
The brokers lower group offsets beyond a partition's end and abort transactions that no coordinator knows; they log each.
Users, passwords and rights are those of the newest copy: repeat any later removal.
Next: repeat this on every other broker that lost data or was restored, start all, and restart the clients.
With a bucket, then run `sudo edgelog restore --take-over` if `edgelog status` asks for it.
Then check the result: `edgelog topic list` shows the events of each topic, and `edgelog losses` what sites miss.
)";

constexpr const char* recovered_alone = R"(
This broker now continues by itself, as a new cluster that the old members refuse.
Lost: everything that is not listed above, even if it was acknowledged.
Users, passwords and rights are those of this copy: repeat any later removal.
Next: start it, and restart the clients. Other brokers join it with empty data directories.
With a bucket, then run `sudo edgelog restore --take-over` if `edgelog status` asks for it.
)";

Status check_owner(const std::string& directory) {
  struct stat about{};
  if (stat(directory.c_str(), &about) != 0)
    return Error{Code::not_found, "no such directory; name the broker's with --config or --data"};
  if (geteuid() != 0 || about.st_uid == 0) return Ok{};
  return Error{Code::invalid,
               fmt::format("the broker could not open files that root creates; use sudo -u '#{}'", about.st_uid)};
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

// The data directory of a stopped broker, and its bucket. The store is locked for as long as this lives.
struct StoppedBroker {
  io::Loop loop;
  std::unique_ptr<io::PosixDisk> disk;
  std::unique_ptr<Store> store;  // null: the directory holds no data
  std::shared_ptr<bucket::Bucket> blocking_bucket;
  std::optional<ThreadedBucket> bucket;

  Status open(const std::string& directory, NodeId node, const RemoteConfig& remote, bool inspect) {
    auto opened_disk =
        io::PosixDisk::open(directory, [this](std::function<void()> work) { loop.post(std::move(work)); });
    if (!opened_disk) return std::move(opened_disk).error();
    disk = std::move(*opened_disk);
    auto opened_store = open_stopped(*disk, node, inspect);
    if (!opened_store && opened_store.error().code != Code::not_found) return std::move(opened_store).error();
    if (opened_store) store = std::move(*opened_store);
    auto opened_bucket = TAKE(remote.open());
    blocking_bucket = std::move(opened_bucket);
    if (blocking_bucket) bucket.emplace(loop, remote.bucket, blocking_bucket);
    return Ok{};
  }
};

void print_readers_ahead(bucket::Bucket& bucket, const Controller& metadata, const cluster::Survivor& survivor) {
  const auto notes = restore::readers_ahead_of(bucket, metadata, survivor);
  if (!notes) return fmt::print("Groups that are ahead of what they wrote cannot be listed: {}.\n", notes.error().what);
  if (!notes->empty()) fmt::print("\nUnless another broker has later records:\n");
  for (const std::string& note : *notes) fmt::print("  {}\n", note);
}

// Prints what this broker and the bucket hold. A broker without usable metadata gives no partitions. Only `alone` fails
// for that, or for a bucket that cannot be read, since nothing else would make up for them.
Result<cluster::Survivor> list_holdings(StoppedBroker& stopped, Recovery::Mode mode) {
  using cluster::RecoveryMode;
  const bool alone = mode == Recovery::Mode::alone;
  const auto metadata =
      stopped.store ? cluster::surviving_metadata(*stopped.store) : Error{Code::not_found, "it holds no data"};
  if (!metadata && alone) return metadata.error();
  if (!metadata) fmt::print("The data directory gives nothing: {}.\n", metadata.error().what);
  cluster::Survivor survivor;
  if (metadata) survivor.partitions = cluster::surviving_partitions(*stopped.store, metadata->controller);
  const Status found = read_histories(stopped.loop, stopped.bucket, survivor);
  if (metadata) {
    const StoreIdentity& identity = stopped.store->identity();
    fmt::print("This is broker {} of cluster {}.\n", identity.node.value(), identity.cluster_id);
    print_balance(survivor, mode == Recovery::Mode::together ? RecoveryMode::together : RecoveryMode::alone);
  }
  if (!found && alone) return found.error();
  if (!found) fmt::print("{}.\n", found.error().what);
  if (!found || !stopped.bucket) return survivor;
  fmt::print("\nTiered partitions continue at the end of their history in {}.\n", stopped.bucket->name());
  const Status named =
      metadata ? print_forgotten_topics(*stopped.blocking_bucket, *metadata, stopped.store->identity().cluster_id)
               : print_forgotten_topics(*stopped.blocking_bucket, {}, "");
  if (!named) fmt::print("Topics that only the bucket knows cannot be listed: {}.\n", named.error().what);
  if (metadata) print_readers_ahead(*stopped.blocking_bucket, metadata->controller, survivor);
  return survivor;
}

// Asks if there are losses. False: the operator only wants to see them.
Result<bool> agree_to_losses(const Recovery& how, const cluster::Survivor& survivor) {
  using cluster::RecoveryMode;
  if (how.mode == Recovery::Mode::show) {
    fmt::print("{}", recovery_choices);
    return false;
  }
  const bool alone = how.mode == Recovery::Mode::alone;
  const RecoveryMode mode = alone ? RecoveryMode::alone : RecoveryMode::together;
  const std::vector<cluster::SurvivorLoss> losses = cluster::losses_of(survivor, mode);
  if (how.dry_run) fmt::print("Nothing was changed.\n");
  if (!how.dry_run && !how.yes && !losses.empty()) TRY(ask_for_consent(alone ? "alone" : "together"));
  return !how.dry_run;
}

Status recover_together(StoppedBroker& stopped, const cluster::Survivor& survivor) {
  if (!survivor.partitions.empty()) TRY(mark_as_restored(*stopped.disk, WallMillis{0}, restore::rewind_of(survivor)));
  TRY(cluster::consent_to_loss(*stopped.disk));
  fmt::print("{}", recovered_together);
  return Ok{};
}

Status recover_alone(StoppedBroker& stopped, const cluster::Survivor& survivor) {
  if (!stopped.store) return Error{Code::not_found, "it holds no data"};
  io::Loop& loop = stopped.loop;
  port::Disk& disk = *stopped.disk;
  Store& store = *stopped.store;
  if (stopped.bucket)
    TRY(await_recovery(loop, store, [&](const auto& done) {
      cluster::catch_up_with_histories(*stopped.bucket, store, survivor, done);
    }));
  const std::string id =
      cluster::derive_cluster_id(disklog::hex(store.identity().directory), std::to_string(io::wall_now().value()));
  TRY(cluster::continue_alone(store, disk, id));
  std::optional<Status> closed;
  store.close([&closed](Status status) { closed = std::move(status); });
  while (!closed && !store.failed()) loop.run_one();
  if (!closed) return Error{Code::io, "the disk failed; repair it and repeat the command"};
  TRY(*closed);
  TRY(mark_as_restored(disk, WallMillis{0}, restore::rewind_of(survivor)));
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
  const auto take_flag = [&arguments](std::string_view flag) {
    return std::erase_if(arguments, [flag](const char* each) { return each == flag; }) > 0;
  };
  Recovery how{.dry_run = take_flag("--dry-run"), .yes = take_flag("--yes")};
  if (take("together"))
    how.mode = Recovery::Mode::together;
  else if (take("alone"))
    how.mode = Recovery::Mode::alone;
  return how;
}

Status recover(Recovery how, const std::string& directory, NodeId node, const RemoteConfig& remote) {
  TRY(check_owner(directory));
  std::optional<StoppedBroker> stopped(std::in_place);
  TRY(stopped->open(directory, node, remote, true));
  const auto survivor = TAKE(list_holdings(*stopped, how.mode));
  const auto agreed = TAKE(agree_to_losses(how, survivor));
  if (!agreed) return Ok{};
  if (how.mode == Recovery::Mode::together) return recover_together(*stopped, survivor);
  // Opening the store for writing counts as a start, so it has to wait for the consent.
  TRY(stopped.emplace().open(directory, node, remote, false));
  TRY(recover_alone(*stopped, survivor));
  TRY(stopped.emplace().open(directory, node, remote, true));
  const auto metadata = TAKE(cluster::surviving_metadata(*stopped->store));
  return check_recovered(survivor, cluster::surviving_partitions(*stopped->store, metadata.controller));
}

}  // namespace edgelog::broker
