#include "cli/backup/remaining_backups.h"

#include <fmt/core.h>

#include "cli/backup/erasure_records.h"
#include "common/io/files.h"
#include "ops/kafka/brokers.h"
#include "ops/kafka/topics.h"
#include "ops/model/format.h"

namespace edgelog::backup {
namespace {

using ops::erasing::Remainder;
using ops::erasing::Remainders;

Remainder remainder_of_nightly(const Destination& nightly, std::int64_t in_log_until_ms) {
  constexpr std::int64_t day_ms = 86'400'000;
  const std::int64_t days = nightly.kept.days + 1;
  std::string how = ops::plural(days, "day") + " after the log has lost the events";
  if (in_log_until_ms != ops::unknown)
    how += ", so after " + ops::erasing::minute_text(in_log_until_ms + days * day_ms);
  return {fmt::format("The nightly backups in {}, whose restore keeps this erasure", nightly.folder().string()),
          Remainder::End::by_itself, how};
}

Remainder remainder_of_unknown_backups(const Error& cause) {
  const std::string why = cause.code == Code::not_found ? "" : fmt::format(" (here that failed: {})", cause.what);
  return {"Backups and exports", Remainder::End::by_step,
          "delete them. A restore on a new machine keeps this erasure only after the next `edgelog backup` into the "
          "same folder" +
              why};
}

void add_former_logs(ops::Cluster& cluster, Remainders& remainders) {
  std::vector<ops::Topic> no_topics;
  const std::vector<ops::Node> nodes = ops::add_sizes(cluster, no_topics);
  for (const ops::Node& node : nodes)
    for (const std::string& folder : replaced_in(node.directory))
      remainders.push_back(
          {"The log that a restore has set aside in " + folder, Remainder::End::by_step, "delete that folder"});
  if (nodes.size() != 1 || !io::file_exists(Path(nodes[0].directory) / broker::disklog::meta_file))
    remainders.push_back({"Any log that a restore has set aside where this command cannot look",
                          Remainder::End::by_step,
                          "delete the folders that `sudo edgelog status` names on each server"});
}

// A rehearsal may have the real server's folder mounted.
Result<Destination> store_beside_backups(ops::Cluster& cluster, const Path& root) {
  const Error none{Code::not_found, "this machine makes no nightly backups of the cluster"};
  if (!has_nightly_backups(root) || is_paused(root)) return none;
  auto nightly = find_destination(root, {});
  const Status mounted = nightly ? check_mounted(root, nightly->folder()) : Status(nightly.error());
  if (!mounted) return Error{Code::io, mounted.error().what};
  if (Series(nightly->folder(), cluster.id(), io::wall_now()).last_good().empty()) return none;
  if (const Status saved = save_erasure_records(cluster, *nightly); !saved) return Error{Code::io, saved.error().what};
  return nightly;
}

// Each further backup has the events too, until the log loses them at `in_log_until_ms`, which may be unknown.
Remainders remainders_in_backups(ops::Cluster& cluster, const Result<Destination>& nightly,
                                 std::int64_t in_log_until_ms) {
  if (const auto members = ops::memberships(cluster); !members && members.error().code == Code::unsupported)
    return {{"Backups, exports, and the disks of a cluster from which you have moved", Remainder::End::by_step,
             "delete them"}};
  Remainders remainders{{"The most recent events in the brokers' write-ahead logs", Remainder::End::by_itself,
                         "for about twelve hours at most"}};
  add_former_logs(cluster, remainders);
  if (!nightly) {
    remainders.push_back(remainder_of_unknown_backups(nightly.error()));
    return remainders;
  }
  remainders.push_back(remainder_of_nightly(*nightly, in_log_until_ms));
  remainders.push_back({"Other backups, copies of that folder, and exports", Remainder::End::by_step, "delete them"});
  return remainders;
}

class BackupStore final : public ops::erasing::Store {
 public:
  BackupStore(ops::Cluster& cluster, Result<Path> root) : cluster_(cluster), root_(std::move(root)) {}

  Status obey(ops::erasing::Outcome& /*outcome*/) override {
    nightly_.emplace(root_ ? store_beside_backups(cluster_, *root_) : Result<Destination>(root_.error()));
    return Ok{};
  }
  void add_remains(ops::erasing::Outcome& outcome) override {
    if (nightly_) outcome.remainders.append_range(remainders_in_backups(cluster_, *nightly_, outcome.in_log_until_ms));
  }

 private:
  ops::Cluster& cluster_;
  const Result<Path> root_;
  std::optional<Result<Destination>> nightly_;
};

}  // namespace

std::unique_ptr<ops::erasing::Store> store_of_backups(ops::Cluster& cluster, Result<Path> root) {
  return std::make_unique<BackupStore>(cluster, std::move(root));
}

}  // namespace edgelog::backup
