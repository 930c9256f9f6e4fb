#include "cli/backup/restoration.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <pwd.h>
#include <sys/file.h>

#include "cli/backup/log_builder.h"
#include "cli/backup/report.h"
#include "cli/model/format.h"
#include "common/config/table.h"
#include "common/io/files.h"
#include "common/text/iso8601.h"

namespace edgelog::backup {
namespace {

constexpr const char* usual_data = "/var/lib/edgelog-broker";
constexpr std::int64_t journal_and_reserve = 96 << 20;

struct BrokerPlace {
  std::string data;
  NodeId node;
  bool in_cluster = false;
};

std::optional<BrokerPlace> place_in(const std::string& settings) {
  const auto document = config::Document::from_text(settings, broker_settings);
  if (settings.empty() || !document) return std::nullopt;
  const config::Table table = document->root();
  const auto node = static_cast<std::int32_t>(table.integer("node", 1));
  // The service's working directory is the usual one.
  return BrokerPlace{Path(usual_data) / table.text("data", "edgelog-data"), NodeId{node},
                     !table.texts("cluster", {}).empty()};
}

// Holds the lock for as long as the result lives.
Result<io::OwnedDescriptor> lock_out_brokers(const Path& data) {
  io::OwnedDescriptor lock(::open((data / broker::disklog::lock_file).c_str(), O_RDONLY | O_CLOEXEC));
  if (lock && ::flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return Error{Code::locked, fmt::format("a broker is using {}; stop it first", data.string())};
  return lock;
}

}  // namespace

Status Restoration::check() {
  if (!options_.file.empty()) TRY(read_file());
  TRY(find_bucket());
  TRY(find_place());
  for (const Path& folder : folders()) {
    const auto names = content_of(folder);
    if (!names) return Error{Code::io, names.error().what + "; run the restore with sudo"};
    if (!names->empty()) occupied_.push_back(folder);
    const auto is_of_log = [](const std::string& name) {
      return name == "meta" || name == "partitions" || name == "lock";
    };
    if (folder == options_.data && !names->empty() && std::ranges::none_of(*names, is_of_log) && !has_staging(folder))
      return Error{Code::invalid, folder.string() + " is neither empty nor a broker's data directory"};
  }
  return options_.joins() ? Ok{} : check_room();
}

Status Restoration::read_file() {
  std::error_code failure;
  file_bytes_ = static_cast<std::int64_t>(std::filesystem::file_size(options_.file, failure));
  if (failure)  // a pipe could not be read twice
    return Error{Code::io, fmt::format("{}: expected a backup file: {}", options_.file, failure.message())};
  return read_archive(options_.file, [this](const Frame& frame, std::int64_t position) -> Status {
    progress_("Checking", position, file_bytes_);
    if (const auto* const heading = std::get_if<Heading>(&frame)) heading_ = *heading;
    if (const auto* const batches = std::get_if<Batches>(&frame)) return outline_.add(*batches);
    if (const auto* const end = std::get_if<PartitionEnd>(&frame)) outline_.add(*end);
    const auto* const file = std::get_if<ServerFile>(&frame);
    const Status added = file ? files_.add(*file) : Ok{};
    return added ? added : Error{Code::corrupt, options_.file + ": " + added.error().what};
  });
}

Status Restoration::find_bucket() {
  if (!options_.from_bucket() && outline_.generation.name.empty()) return Ok{};
  auto remote = remote_settings(options_.remote, options_.root, files_);
  if (!remote) return remote.error();
  remote_ = std::move(*remote);
  const auto wanted = options_.without_history ? std::nullopt : std::optional(remote_.settings);
  auto found = options_.from_bucket() ? BucketRestore::from_bucket(remote_.settings, options_.generation)
                                      : BucketRestore::behind_file(wanted, std::move(outline_), heading_);
  if (!found && options_.from_bucket()) return found.error();
  if (!found)
    return Error{found.error().code,
                 fmt::format("the history of this backup's tiered topics is in a bucket: {}. Name it with --url and "
                             "its flags, or give the history up with --without-history",
                             found.error().what)};
  bucket_ = std::move(*found);
  heading_ = bucket_->heading();
  file_bytes_ += bucket_->local_bytes();
  return Ok{};
}

Status Restoration::find_place() {
  const auto present_text = io::read_file(options_.root / broker_settings);
  const auto present = place_in(present_text ? *present_text : ""), saved = place_in(files_.text(broker_settings));
  if (present && saved && present->in_cluster && present->node != saved->node) {
    report_.push_back(
        fmt::format("Settings: the backup has those of node {}, so this server keeps its own, and its "
                    "register of sites.",
                    saved->node.value()));
    files_ = {};
  }
  const auto& place = restores_settings() && saved ? saved : present;
  if (options_.data.empty()) options_.data = options_.root / Path(place ? place->data : usual_data).relative_path();
  if (options_.joins() && place && !place->in_cluster)
    return Error{Code::invalid, "--join is for the other servers of a cluster, and this broker has no `cluster`"};
  if (!options_.node && place) options_.node = place->node;
  if (!options_.node) options_.node = node_of_log(options_.data);
  if (!options_.node) options_.node = heading_.nodes.empty() ? NodeId{1} : heading_.nodes.front();
  return Ok{};
}

Status Restoration::check_room() const {
  Path existing = options_.data;
  while (!io::file_exists(existing) && existing.has_relative_path()) existing = existing.parent_path();
  std::error_code failure;
  const auto free = static_cast<std::int64_t>(std::filesystem::space(existing, failure).available);
  const std::int64_t needed = file_bytes_ + journal_and_reserve;
  if (failure || free >= needed) return Ok{};
  return Error{Code::full, fmt::format("{} has {} free, and the restore needs {} beside the present log. Make room, or "
                                       "delete the present log if it is of no use",
                                       existing.string(), cli::size_text(free), cli::size_text(needed))};
}

Result<std::vector<std::string>> Restoration::carry_out() {
  TRY(lock_out_brokers(options_.data));
  if (!options_.joins()) replaced_ = inventory_of_log(options_.data);  // takes the lock itself
  const auto lock = lock_out_brokers(options_.data);
  if (!lock) return lock.error();
  if (const Status staged = stage(); !staged) {
    for (const Path& folder : folders()) abandon_staging(folder);
    std::ignore = hand_to_owner(options_.data);
    const char* const halted = uses_bucket() && options_.take_over
                                   ? ", but a cluster that still uses the bucket may have stopped uploading"
                                   : "";
    return Error{staged.error().code, staged.error().what + ". Nothing was replaced" + halted};
  }
  if (const Status swapped = swap_in(); !swapped)
    return Error{Code::io, swapped.error().what + ". The restore is incomplete: run it again"};
  return report_;
}

Status Restoration::stage() {
  const bool is_new = !io::file_exists(options_.data);
  const auto staging = begin_staging(options_.data);
  if (!staging) return staging.error();
  if (const passwd* const user = is_new && options_.data == usual_data ? ::getpwnam("edgelog-broker") : nullptr)
    if (::chown(options_.data.c_str(), user->pw_uid, user->pw_gid) != 0)
      return io::system_error("chown", options_.data);
  if (options_.joins()) return Ok{};
  TRY(build_log(*staging));
  if (restores_settings()) {
    report_.push_back(revocation_line(files_.merge_register(options_.root)));
    if (!options_.take_over) files_.pause_workers();
  } else {
    report_.emplace_back("Revocations: unchanged, since no settings were restored.");
  }
  const auto warnings = files_.stage(options_.root);
  if (!warnings) return warnings.error();
  report_.insert(report_.end(), warnings->begin(), warnings->end());
  return Ok{};
}

Status Restoration::replay_file(LogBuilder& builder) {
  const auto add = [&](const auto& frame) { return bucket_ ? bucket_->add(builder, frame) : builder.add(frame); };
  return read_archive(options_.file, [&](const Frame& frame, std::int64_t position) -> Status {
    progress_("Restoring", position, file_bytes_);
    if (const auto* const heading = std::get_if<Heading>(&frame); heading && heading->at != heading_.at)
      return Error{Code::corrupt, options_.file + " was replaced after it was checked"};
    if (const auto* const batches = std::get_if<Batches>(&frame)) return add(*batches);
    if (const auto* const end = std::get_if<PartitionEnd>(&frame)) return add(*end);
    return Ok{};
  });
}

Status Restoration::build_log(const Path& staging) {
  if (bucket_) {
    TRY(bucket_->prepare(options_.take_over));
    heading_ = bucket_->heading();
  }
  LogBuilder builder(heading_, *options_.node);
  TRY(builder.open(staging));
  if (options_.from_bucket())
    TRY(bucket_->build(builder, [this](std::int64_t bytes) { progress_("Restoring", bytes, file_bytes_); }));
  else
    TRY(replay_file(builder));
  if (bucket_) bucket_->finish(builder);
  const auto restored = builder.finish(replaced_);
  if (!restored) return restored.error();
  for (const auto& lines : {partition_lines(*restored, replaced_),
                            bucket_ ? bucket_->report() : std::vector<std::string>(), user_lines(*restored, replaced_)})
    report_.insert(report_.end(), lines.begin(), lines.end());
  return Ok{};
}

Status Restoration::swap_in() {
  std::string stamp = text::format_iso8601(io::wall_now()).substr(0, std::string_view("2026-01-01").size());
  for (const Path& folder : folders()) {
    // Without `meta` a broker refuses the directory. Workers cannot start before their settings, which follow the
    // pause.
    const auto aside = swap_in_staged(folder, stamp, folder == options_.data ? "meta" : "connect.toml");
    if (!aside) return aside.error();
    if (!aside->empty()) report_.push_back(fmt::format("Kept until you delete it: {}", aside->string()));
  }
  return hand_to_owner(options_.data);
}

std::vector<Path> Restoration::folders() const {
  std::vector<Path> all;
  for (const std::string& folder : files_.folders()) all.push_back(options_.root / folder);
  all.push_back(options_.data);
  return all;
}

}  // namespace edgelog::backup
