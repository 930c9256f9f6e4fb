#include "cli/backup/restoration.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <pwd.h>
#include <sys/file.h>

#include "cli/backup/destination.h"
#include "cli/backup/later_logins.h"
#include "cli/backup/later_moves.h"
#include "cli/backup/later_tables.h"
#include "cli/backup/original_hosts.h"
#include "cli/backup/report.h"
#include "cloud-broker/cluster/left_cluster.h"
#include "cloud-broker/restore/drivers/perform.h"
#include "cloud-broker/restore/drivers/reader_notes.h"
#include "cloud-broker/restore/drivers/survey.h"
#include "common/config/table.h"
#include "common/fleet/records.h"
#include "common/io/files.h"
#include "common/io/loop.h"
#include "common/io/posix_disk.h"
#include "common/io/process.h"
#include "common/text/iso8601.h"
#include "ops/model/format.h"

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
  generation_ = restore::tier::generation_name(io::wall_now(), io::random_seed());
  if (!options_.joins()) plan_ = restore::make_plan(sources(), options_.choices, generation_);
  if (findings_) TRY(restore::name_readers_ahead(*bucket_, sources(), plan_));
  TRY(find_target_folders());
  for (const Path& folder : folders()) {
    const auto names = content_of(folder);
    if (!names) return Error{Code::io, names.error().what + "; run the restore with sudo"};
    if (!names->empty()) occupied_.push_back(folder);
    const auto is_broker_file = [](const std::string& name) {
      return name == "meta" || name == "partitions" || name == "lock" || name == broker::cluster::left_cluster_file;
    };
    if (folder == options_.data && !names->empty() && std::ranges::none_of(*names, is_broker_file) &&
        !has_staging(folder))
      return Error{Code::invalid, folder.string() + " is neither empty nor a broker's data directory"};
  }
  read_present_log();
  draw_balance();
  find_lakes();
  if (options_.joins()) return Ok{};
  restore::Plan plan = plan_;
  ServerFiles files = files_;
  access_lines_ = keep_later_access(plan, files);
  return check_room();
}

Path data_directory(const Path& root) {
  const auto settings = io::read_file(root / broker_settings);
  const auto place = place_in(settings ? *settings : "");
  return root / Path(place ? place->data : usual_data).relative_path();
}

Result<std::int64_t> check_archive_file(const RestoreOptions& options, ServerFiles& files, restore::Outline& outline,
                                        const Restoration::Progress& progress) {
  const std::string& path = options.file;
  std::error_code failure;
  const auto bytes = static_cast<std::int64_t>(std::filesystem::file_size(path, failure));
  if (failure)  // a pipe could not be read twice
    return Error{Code::io, fmt::format("{}: expected a backup file: {}", path, failure.message())};
  std::int64_t log_bytes = 0;
  TRY(read_archive_file(path, options.identity, [&](const Frame& frame, std::int64_t position) -> Status {
    progress("Checking", position, bytes);
    if (const auto* const batches = std::get_if<restore::Batches>(&frame)) log_bytes += std::ssize(batches->batches);
    const auto* const file = std::get_if<ServerFile>(&frame);
    const Status added = file ? files.add(*file) : outline.add(frame);
    return added ? added
                 : Error{added.error().code == Code::unsupported ? Code::unsupported : Code::corrupt,
                         path + ": " + added.error().what};
  }));
  return log_bytes;
}

Status Restoration::read_file() {
  const auto bytes = TAKE(check_archive_file(options_, files_, outline_, progress_));
  file_bytes_ = bytes;
  later_erasures_.read_beside(options_.file, outline_.heading.cluster_id, options_.identity);
  read_revocations();
  return Ok{};
}

restore::Sources Restoration::sources() const {
  return {options_.file.empty() ? nullptr : &outline_, findings_ ? &*findings_ : nullptr};
}

Status Restoration::survey() {
  if (!bucket_) {
    auto opened = TAKE(bucket::open(remote_.settings));
    bucket_ = std::move(opened);
  }
  auto found = TAKE(restore::survey({*bucket_, Prng(0)}, sources().file, options_.generation));
  findings_ = std::move(found);
  return Ok{};
}

Status Restoration::find_bucket() {
  if (options_.joins() || options_.without_history) return Ok{};
  auto remote = TAKE(remote_settings(options_.remote, options_.root, files_));
  remote_ = std::move(remote);
  // Topics may have been tiered after the file was written. If not, the bucket has nothing of this cluster.
  const bool needs_bucket = options_.from_bucket() || !outline_.metadata.generation.name.empty();
  if (!needs_bucket && remote_.settings.url.empty()) return Ok{};
  Status found = survey();
  if (found || options_.from_bucket()) return found;
  if (needs_bucket)
    return Error{found.error().code,
                 fmt::format("the history of this backup's tiered topics is in a bucket: {}. Name it with --url and "
                             "its flags, or give the history up with --without-history",
                             found.error().what)};
  if (found.error().code != Code::not_found)
    report_.push_back("The bucket may have later events, but cannot be read: " + found.error().what);
  return Ok{};
}

void Restoration::find_lakes() {
  const auto named = local_lakes(options_.root, files_.text(connect_settings));
  if (!named) return report_.push_back("No lake was restored: " + named.error().what);
  for (const LocalLake& local : *named)
    lakes_.emplace_back(local, local.copy_in(real_path(options_.file).parent_path(), outline_.heading.cluster_id),
                        options_.identity);
}

void Restoration::read_present_log() {
  auto opened = PresentLog::open(options_.data);
  uncounted_ = opened || opened.error().code == Code::not_found ? "" : opened.error().what;
  present_ = opened ? std::move(*opened) : nullptr;
  if (present_ && is_of_same_server(*present_, options_.data, plan_, is_paused(options_.root))) {
    later_erasures_.read_present(*present_);
    lost_imports_.read_present(*present_);
  }
}

void Restoration::draw_balance() {
  const restore::Holdings* const log = present_ ? &present_->holdings() : nullptr;
  if (options_.joins())
    balance_ = log != nullptr ? restore::balance_of_joining(*log) : std::vector<restore::Balance>();
  else
    balance_ = restore::balance_of(plan_, sources().file, {log, !uncounted_.empty()});
}

std::vector<std::string> Restoration::verify(const restore::Plan& promised) const {
  const auto result = PresentLog::open(options_.data);
  if (!result) return {"the restored log cannot be read: " + result.error().what};
  return restore::broken_promises(promised, plan_, (*result)->holdings());
}

// The old cluster may still be running, and an empty broker would otherwise join whichever it meets first.
Status Restoration::leave_cluster(const Path& staging) const {
  std::string id = present_ ? present_->cluster_id() : uncounted_.empty() ? "" : cluster_of_log(options_.data);
  if (const auto earlier = io::read_file(options_.data / broker::cluster::left_cluster_file); id.empty() && earlier)
    id = *earlier;
  return id.empty() ? Ok{} : io::replace_file(staging / broker::cluster::left_cluster_file, id);
}

Result<WallMillis> Restoration::in_use_until() const {
  if (!findings_) return WallMillis{0};
  return restore::in_use_until(*bucket_, plan_.metadata.generation.owned, io::wall_now());
}

Status Restoration::find_target_folders() {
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
  if (!options_.node) options_.node = plan_.heading.nodes.empty() ? NodeId{1} : plan_.heading.nodes.front();
  return Ok{};
}

Status Restoration::check_room() const {
  Path existing = options_.data;
  while (!io::file_exists(existing) && existing.has_relative_path()) existing = existing.parent_path();
  std::error_code failure;
  const auto free = static_cast<std::int64_t>(std::filesystem::space(existing, failure).available);
  const std::int64_t needed = file_bytes_ + plan_.downloaded_bytes() + journal_and_reserve;
  if (failure || free >= needed) return Ok{};
  return Error{Code::full, fmt::format("{} has {} free, and the restore needs {} beside the present log. Make room, or "
                                       "delete the present log if it is of no use",
                                       existing.string(), ops::size_text(free), ops::size_text(needed))};
}

Result<std::vector<std::string>> Restoration::carry_out() {
  const auto lock = lock_out_brokers(options_.data);
  if (!lock) return lock.error();
  read_present_log();  // Its broker may have taken events since the check.
  if (const Status staged = stage(); !staged) {
    for (const Path& folder : folders()) abandon_staging(folder);
    std::ignore = hand_to_owner(options_.data);
    const char* const halted = uses_bucket() && options_.choices.take_over
                                   ? ", but a cluster that still uses the bucket may have stopped uploading"
                                   : "";
    return Error{staged.error().code, staged.error().what + ". Nothing was replaced" + halted};
  }
  draw_balance();
  if (const Status swapped = swap_in(); !swapped)
    return Error{Code::io, swapped.error().what + ". The restore is incomplete: run it again"};
  for (LakeRestore& each : lakes_)
    if (const Path aside = each.carry_out(progress_); !aside.empty())
      report_.push_back(fmt::format("Kept until you delete it: {}", aside.string()));
  return report_;
}

Status Restoration::stage() {
  const bool is_new = !io::file_exists(options_.data);
  const auto staging = TAKE(begin_staging(options_.data));
  if (const passwd* const user = is_new && options_.data == usual_data ? ::getpwnam("edgelog-broker") : nullptr)
    if (::chown(options_.data.c_str(), user->pw_uid, user->pw_gid) != 0)
      return io::system_error("chown", options_.data);
  if (options_.joins()) return leave_cluster(staging);
  TRY(build_log(staging));
  if (restores_settings() && !options_.choices.take_over) pause();
  const auto warnings = TAKE(files_.stage(options_.root));
  report_.insert(report_.end(), warnings.begin(), warnings.end());
  return Ok{};
}

void Restoration::pause() {
  const OriginalHosts hosts = original_hosts(files_, options_.root);
  files_.pause_workers(hosts.pause_lines());
  if (!hosts.others.empty())
    report_.push_back(fmt::format("This machine reaches none of {} until the take-over, so take over before they join.",
                                  fmt::join(hosts.others, ", ")));
}

Status Restoration::take_over_bucket() {
  TRY(restore::stop_predecessors(*bucket_, plan_));
  // They may have moved on since the check. Once they find the markers, they keep all that the bucket names now.
  options_.generation = findings_->timeline.backup ? findings_->timeline.name : "";
  TRY(survey());
  plan_ = restore::make_plan(sources(), options_.choices, generation_);
  if (plan_.conflicts.empty()) return Ok{};
  return Error{Code::io, "the bucket has changed since the check; run the restore again"};
}

Status Restoration::build_log(const Path& staging) {
  if (findings_ && options_.choices.take_over) TRY(take_over_bucket());
  std::vector<std::string> logins = keep_later_access(plan_, files_);
  if (logins == access_lines_)
    logins.clear();
  else
    logins.insert(logins.begin(), "Logins have changed since the plan:");
  io::Loop loop;
  auto disk = io::PosixDisk::open(staging, [&loop](std::function<void()> work) { loop.post(std::move(work)); });
  if (!disk) return std::move(disk).error();
  restore::LogBuilder builder(plan_.heading,
                              {**disk, [&loop] { loop.run_one(); }, *options_.node, io::wall_now(), io::random_seed()});
  TRY(builder.open());
  std::optional<restore::BucketAccess> access;
  if (findings_) access.emplace(restore::BucketAccess{*bucket_, Prng(io::random_seed())});
  const restore::Performance performance{
      sources(), access ? &*access : nullptr,
      [this](const restore::VisitFrame& visit) { return read_archive_file(options_.file, options_.identity, visit); },
      [this, total = file_bytes_ + plan_.downloaded_bytes()](std::int64_t bytes) {
        progress_("Restoring", bytes, total);
      }};
  const auto rollbacks = TAKE(restore::perform(plan_, performance, builder));
  const auto replaced = present_ ? std::optional(present_->inventory()) : std::nullopt;
  // An order may have been withdrawn since the backup, and a site cannot undo an upgrade.
  builder.remove_keys(std::string(fleet::sites_topic), fleet::key_of(fleet::Kind::upgrade, ""));
  TRY(later_erasures_.add_to(builder, plan_));
  Result<std::vector<std::string>> moves = std::vector<std::string>();
  builder.before_closing([&](broker::Store& store, const Inventory& inventory) -> Status {
    moves = keep_later_moves(later_logins_ ? present_.get() : nullptr, store, inventory.controller, plan_.heading.at);
    if (!moves) return moves.error();
    if (later_logins_) TRY(keep_later_tables(*present_, store, inventory.controller, plan_.heading.at));
    TRY(later_erasures_.add_records(store, inventory.controller, plan_));
    return lost_imports_.add_records(store, inventory.controller, later_erasures_.replacing_imports(),
                                     plan_.heading.at);
  });
  TRY(builder.finish(replaced));
  std::vector<std::string> losses = rollback_lines(rollbacks);
  if (builder.removed_keys() > 0)
    losses.push_back(fmt::format("Upgrades: {} suspended. To go on with a rollout, repeat `edgelog fleet upgrade`.",
                                 ops::plural(builder.removed_keys(), "order")));
  if (findings_)
    losses.insert(losses.begin(), fmt::format("This cluster writes to {}/{}.", bucket_->url(), generation_));
  for (const auto& lines : {losses, logins, *moves, later_erasures_.report(plan_), lost_imports_.report()})
    report_.insert(report_.end(), lines.begin(), lines.end());
  return note_age_of_logins(staging, options_.data, plan_, later_logins_);
}

Status Restoration::swap_in() {
  std::string stamp = text::format_iso8601(io::wall_now()).substr(0, std::string_view("2026-01-01").size());
  for (const Path& folder : folders()) {
    // Without `meta` a broker refuses the directory. Workers cannot start before their settings, which follow the
    // pause.
    const auto aside = TAKE(swap_in_staged(folder, stamp, folder == options_.data ? "meta" : "connect.toml"));
    if (!aside.empty()) report_.push_back(fmt::format("Kept until you delete it: {}", aside.string()));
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
