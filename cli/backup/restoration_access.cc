// What a restore does about users, secrets and sites, so that nothing revoked comes back and no service is locked out.
// It goes by the log and the files that it replaces, or else by the record beside the backup.
#include <fmt/format.h>

#include <algorithm>

#include "cli/backup/later_logins.h"
#include "cli/backup/report.h"
#include "cli/backup/restoration.h"
#include "cli/backup/service_logins.h"
#include "ops/adapters/terminal.h"
#include "ops/model/format.h"

namespace edgelog::backup {
namespace {

using Lines = std::vector<std::string>;

void add_paths(Lines& lines, std::string_view heading, Lines paths) {
  for (std::string& path : paths) path.insert(0, "/");
  if (!paths.empty()) lines.push_back(fmt::format("  {}: {}", heading, ops::joined(paths)));
}

// `worked` has the settings whose login worked when the backup was made. Any other may be for another cluster.
void check_service_logins(const ServiceLogins& logins, const Lines& worked, bool is_same_server, Lines& lines) {
  const auto not_working = [&] {
    Lines rest;
    std::ranges::set_difference(worked, logins.working(), std::back_inserter(rest));
    return rest;
  };
  Lines taken = is_same_server ? not_working() : Lines();
  std::erase_if(taken, [&](const std::string& settings) { return !logins.take_present(settings); });
  const Lines failing = not_working();
  if (worked.empty()) return;
  lines.push_back(fmt::format("Logins in the settings: {} of {} work.", worked.size() - failing.size(), worked.size()));
  add_paths(lines, "These keep their present user", std::move(taken));
  add_paths(lines,
            "These CANNOT log in until `sudo edgelog setup HOST` renews its own, or `edgelog user add` gives their "
            "user the password in their file",
            failing);
}

}  // namespace

void Restoration::read_revocations() {
  auto loaded = load_revocations(revocations_file(real_path(options_.file).parent_path(), outline_.heading.cluster_id),
                                 options_.identity);
  if (loaded) revocations_ = std::move(*loaded);
  if (!loaded && loaded.error().code != Code::not_found) unread_revocations_ = loaded.error().what;
}

// The bucket may have newer users than the file, and than the record.
WallMillis Restoration::time_of_users() const {
  const bool is_of_bucket = findings_ && findings_->timeline.backup && !options_.choices.as_of_file;
  return is_of_bucket ? std::max(outline_.heading.at, findings_->timeline.backup->at) : outline_.heading.at;
}

Lines Restoration::keep_later_users(restore::Plan& plan) const {
  Lines lines, changes;
  if (!later_logins_ && revocations_ && revocations_->at >= time_of_users()) {
    changes = keep_recorded_logins(plan, revocations_->logins);
    lines = {users_line(users_in(plan)), fmt::format("  The record beside the backup has their changes until {}.",
                                                     ops::local_time_text(revocations_->at.value()).substr(0, 19))};
  } else {
    if (later_logins_) changes = keep_later_logins(plan, present_->inventory(), *later_logins_);
    lines = user_lines(users_in(plan), present_ ? &present_->inventory().users : nullptr);
  }
  lines.insert(lines.end(), changes.begin(), changes.end());
  return lines;
}

// The files go with the log's users, or the services could not log in.
void Restoration::keep_later_secrets(ServerFiles& files, Lines& lines) const {
  const bool is_recorded =
      revocations_ && revocations_->at >= outline_.heading.at && revocations_->node == options_.node;
  if (!later_logins_ && !is_recorded) {
    lines.emplace_back("Passwords and tokens: as at the backup. Repeat a later `edgelog setup --renew-secrets`.");
    return;
  }
  ServerFiles::Secrets secrets;
  if (later_logins_) secrets = files.keep_later_secrets(options_.root, std::min(*later_logins_, outline_.heading.at));
  if (is_recorded) files.revoke_secrets(revocations_->secrets, secrets);
  lines.push_back(fmt::format("Passwords and tokens: {} went back; {} kept.",
                              secrets.stale.empty() ? "none" : std::to_string(secrets.stale.size()),
                              ops::plural(secrets.kept, "later file")));
  add_paths(lines, "Revoked since, so these get new random values, or lose those tokens", secrets.renewed);
  add_paths(lines, "Replaced since, and BACK. `sudo edgelog setup HOST` renews its own; change the others again",
            secrets.stale);
}

Lines Restoration::keep_later_access(restore::Plan& plan, ServerFiles& files) {
  later_logins_ =
      present_ ? start_of_later_logins(*present_, options_.data, plan, is_paused(options_.root)) : std::nullopt;
  const ServiceLogins logins{files, plan, options_.root};
  const Lines worked = logins.working();
  Lines lines = keep_later_users(plan);
  if (!restores_settings()) {
    lines.emplace_back("Revocations: unchanged, since no settings were restored.");
    return lines;
  }
  const ServerFiles::Sites sites = files.merge_register(options_.root, revocations_ ? revocations_->sites : "");
  lines.push_back(revocation_line(sites));
  if (sites.has_newer_ca) lines.emplace_back("The sites' CA: this server's is newer than the backup's, and was kept.");
  keep_later_secrets(files, lines);
  check_service_logins(logins, worked, later_logins_.has_value(), lines);
  return lines;
}

}  // namespace edgelog::backup
