#include "cli/backup/revocations.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/file.h>

#include "cli/backup/lake_shelf.h"
#include "cli/backup/restoration.h"
#include "cloud-broker/access/records.h"
#include "cloud-broker/restore/drivers/users.h"
#include "cloud-broker/restore/outline.h"
#include "common/io/files.h"
#include "common/io/process.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/wire/backup.h"

namespace edgelog::backup {
namespace {

using BackupStep = wire::BackupRequest::Step;

constexpr std::string_view revocations_heading = "revocations 1";
// A digest of what was last written into the nightly folder, whose disk may sleep and whose files may be encrypted.
constexpr const char* revocations_digest_file = "var/lib/edgelog/revocations-written";

Result<wire::BackupResponse> ask_controller(ops::Cluster& cluster, const wire::BackupRequest& request) {
  auto response = TAKE(cluster.ask<wire::BackupResponse>(cluster.controller(), request));
  if (response.error_code == wire::ErrorCode::cluster_authorization_failed)
    return Error{Code::io, "only the user admin may read which passwords have changed"};
  TRY(ops::check(response.error_code, "the list of users", response.message));
  return response;
}

// Kafka's own requests do not tell whether a password has changed.
Status read_metadata_log(ops::Cluster& cluster, std::int64_t number, restore::Outline& outline) {
  const broker::PartitionId id{broker::metadata_topic_id, PartitionIndex{0}};
  const auto ends = TAKE(ask_controller(cluster, {BackupStep::ends, number}));
  const auto whole = std::ranges::find(ends.partitions, id.topic, &wire::BackupResponse::Partition::topic);
  if (whole == ends.partitions.end()) return Error{Code::timeout, "the cluster has no controller"};
  for (Offset from = whole->start; from < whole->committed; from = outline.held.at(restore::key_of(id)).end) {
    const auto read =
        TAKE(ask_controller(cluster, {BackupStep::read, number, id.topic, id.index, from, whole->committed}));
    if (read.batches.empty()) break;  // Compaction has emptied the rest.
    TRY(outline.add(restore::Batches{id, read.segment, read.append_ms, read.batches}));
  }
  return Ok{};
}

Result<std::string> lines_of_logins(ops::Cluster& cluster) {
  const auto number = static_cast<std::int64_t>(io::random_seed());
  restore::Outline outline;
  TRY(cluster.retrying([&] {
    outline = {};
    Status read = read_metadata_log(cluster, number, outline);
    std::ignore = ask_controller(cluster, {BackupStep::finish, number});  // Otherwise the lease runs out.
    return read;
  }));
  std::string lines;
  for (const auto& [key, value] : outline.metadata.records)
    if (restore::user_of_record(key, Bytes(value)))
      lines += fmt::format("login\t{}\t{}\n", text::hex(as_text(key)), mark_of_login(key, value));
  return lines;
}

// All lines but the heading and the time.
Result<std::string> lines_of_revocations(ops::Cluster& cluster, const Path& root) {
  std::string lines = TAKE(lines_of_logins(cluster));
  ServerFiles files;
  TRY(visit_server_files(root, [&files](const ServerFile& file) { return files.add(file); }));
  lines += fmt::format("node\t{}\n", node_of_log(data_directory(root)).value_or(NodeId{-1}).value());
  for (const std::string& line : files.lines_of_sites()) lines += "site\t" + line + '\n';
  for (const auto& [path, marks] : files.secret_marks())
    lines += fmt::format("secret\t{}\t{}\n", text::hex(path), fmt::join(marks, " "));
  return lines;
}

void add_revocations_line(Revocations& all, std::string_view line) {
  const std::string_view kind = text::take_until(line, '\t'), first = text::take_until(line, '\t');
  if (kind == "at") all.at = WallMillis{text::number_in<std::int64_t>(first)};
  if (kind == "node") all.node = NodeId{text::number_in<std::int32_t>(first)};
  if (kind == "site") all.sites.append(first).push_back('\n');
  const std::string name = text::from_hex(first).value_or("");
  if (kind == "login") all.logins[Buffer(as_bytes(name).begin(), as_bytes(name).end())] = line;
  if (kind != "secret") return;
  std::set<std::string>& marks = all.secrets[name];
  while (!line.empty()) marks.emplace(text::take_until(line, ' '));
}

// Of two writers, the one that has read later must write later.
io::OwnedDescriptor lock_out_other_writers(const Path& root) {
  io::OwnedDescriptor lock(::open((root / settings_folder / "backup.toml").c_str(), O_RDONLY | O_CLOEXEC));
  if (lock) ::flock(lock.get(), LOCK_EX);
  return lock;
}

Status write_revocations(const Path& file, const Destination& series, WallMillis at, std::string_view lines) {
  return write_shelved(file, fmt::format("{}\nat\t{}\n{}", revocations_heading, at.value(), lines),
                       series.lake_recipients);
}

}  // namespace

// Each password gets a new salt, which is no secret.
std::string mark_of_login(Bytes key, Bytes value) {
  const auto record = broker::access::decode(key, value);
  const auto* const password = record ? std::get_if<broker::access::CredentialRecord>(&*record) : nullptr;
  return password != nullptr && password->verifier ? opaque_name(password->verifier->salt) : "";
}

Path revocations_file(const Path& folder, const std::string& cluster_id) {
  return real_path(folder) / (prefix_of_cluster(cluster_id) + "revocations");
}

Status save_revocations(ops::Cluster& cluster, const Path& root, const Destination& series) {
  const io::OwnedDescriptor lock = lock_out_other_writers(root);
  const WallMillis at = io::wall_now();
  const auto lines = TAKE(lines_of_revocations(cluster, root));
  std::error_code ignored;
  std::filesystem::remove(root / revocations_digest_file, ignored);
  return write_revocations(revocations_file(series.folder(), cluster.id()), series, at, lines);
}

// A rehearsal may have the real server's folder mounted.
Status update_revocations(ops::Cluster& cluster, const Path& root) {
  if (!has_nightly_backups(root) || is_paused(root) || cluster_of_log(data_directory(root)) != cluster.id())
    return Ok{};
  const auto nightly = TAKE(find_destination(root, {}));
  const io::OwnedDescriptor lock = lock_out_other_writers(root);
  const WallMillis at = io::wall_now();
  const auto lines = TAKE(lines_of_revocations(cluster, root));
  const Path written = root / revocations_digest_file;
  const std::string digest = opaque_name(cluster.id() + nightly.folder().native() + lines);
  if (const auto earlier = io::read_file(written); earlier && *earlier == digest) return Ok{};
  TRY(check_mounted(root, nightly.folder()));
  if (!Series(nightly.folder(), cluster.id(), at).last_good().empty())
    TRY(write_revocations(revocations_file(nightly.folder(), cluster.id()), nightly, at, lines));
  if (io::make_folder(written.parent_path(), 0755)) std::ignore = io::replace_file(written, digest);
  return Ok{};
}

Result<Revocations> load_revocations(const Path& file, const std::string& identity) {
  if (!io::file_exists(file)) return Error{Code::not_found, "there is no " + file.string()};
  const auto content = read_shelved(file, identity);
  if (!content) return Error{Code::io, content.error().what};
  std::string_view lines = *content;
  if (text::take_until(lines, '\n') != revocations_heading)
    return Error{Code::unsupported, "a newer version of edgelog wrote " + file.string()};
  Revocations all;
  while (!lines.empty()) add_revocations_line(all, text::take_until(lines, '\n'));
  return all;
}

}  // namespace edgelog::backup
