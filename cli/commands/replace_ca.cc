// edgelog agent replace-ca (docs/internals/decisions/keys.md). Only edgelog-enrol opens the keys.
#include <fcntl.h>
#include <fmt/core.h>
#include <sys/file.h>

#include "cli/backup/cut.h"
#include "cli/backup/destination.h"
#include "cli/commands/commands.h"
#include "cli/commands/consent.h"
#include "cli/commands/recovery.h"
#include "cli/fleet/signer.h"
#include "cli/fleet/site_log.h"
#include "cli/pipeline/apply.h"
#include "common/enrol/form.h"
#include "common/enrol/signed.h"
#include "common/enrol/workers_ca.h"
#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "ops/kafka/table_writer.h"

namespace edgelog::ops::cli {
namespace {

Result<enrol::Form> ca_step(const Signer& signer, const std::string& step) {
  const auto lines = signer.run({"ca-step", step}, {});
  if (!lines) return Error{Code::io, "the replacement is not complete; correct that, and run this command again"};
  return enrol::Form::parse(lines->empty() ? "" : lines->front());
}

// The disk that has the new key may also have its only backup.
std::string advice_on_backup(const Call& call, const backup::Path& root) {
  if (call.has("without-backup")) return "Copy /var/lib/edgelog-enrol NOW: no backup has the new key.";
  backup::Request request;
  if (call.has("backup")) request.target = call.text("backup");
  const auto to = backup::find_destination(root, request);
  return fmt::format(
      "Copy {} to another machine right after the switch: earlier backups lack the new key, and sites "
      "refuse a server that is recovered from one.",
      to ? to->target.string() : "the new backup");
}

Consequences consequences_of_new_ca(const enrol::Form& survey) {
  Consequences all;
  all.warn(fmt::format("This replaces the sites' CA. {} will follow; events and alarms wait for about a minute.",
                       plural(std::ssize(survey.texts("follows")), "site")));
  const auto add = [&](const char* field, const char* heading) {
    if (!survey.texts(field).empty()) all.tell(heading);
    for (const std::string& name : survey.texts(field)) all.tell("  " + name);
  };
  add("stranded",
      "These CANNOT FOLLOW. Their agent is older than 0.8, is imported, does not reach the port for enrolment, "
      "or has a CA file that it cannot replace:");
  add("uninvited",
      "These used no invitation that the servers know, so their certificates may be FORGED. Revoke those that "
      "you do not recognise:");
  add("invited", "These have an open invitation, which stays valid. Invite them again if others may know the code:");
  return all;
}

Result<bool> agree_to_new_ca(const Call& call, const backup::Path& root, const enrol::Form& survey) {
  Consequences consequences = consequences_of_new_ca(survey);
  if (!call.has("without-backup")) consequences.tell(advice_on_backup(call, root));
  if (call.has("dry-run")) return consequences.agreed(call, "replace");
  const bool is_refused = !survey.texts("stranded").empty() && !call.has("leave-behind");
  if (is_refused || !consequences.asks(call))
    for (const std::string& line : consequences.lines()) tell(printable(line));
  if (is_refused)
    return Error{
        Code::invalid,
        "nothing was changed. Upgrade or revoke the sites that cannot follow, or cut them off with --leave-behind"};
  if (!call.has("backup") && !call.has("without-backup") && !backup::has_nightly_backups(root))
    return Error{Code::invalid,
                 "this server has no nightly backups, and the new key needs one: name a file with --backup"};
  return consequences.agreed(call, "replace");
}

Status check_log_is_whole(Cluster& cluster) {
  backup::Cut cut(cluster);
  TRY(cut.take());
  cut.finish();
  if (cut.offline().empty()) return Ok{};
  return Error{Code::io, fmt::format("it would lack {}; `edgelog status` says why",
                                     plural(std::ssize(cut.offline()), "partition"))};
}

// A restore of this file puts the new key in force. So reasons to give up count only before the file is written.
Status back_up_new_ca(Call& call) {
  TRY(check_log_is_whole(call.cluster()));
  Call nested;
  nested.flags = call.flags;
  if (call.has("backup")) nested.words = {call.text("backup")};
  TRY(backup_command(nested));
  if (nested.exit_code != 0)
    tell("That backup has the new key, so the replacement goes on. Correct what it lacks, and back up again.");
  return Ok{};
}

Status prepare_new_ca(Call& call, const Signer& signer) {
  TRY(ca_step(signer, "prepare"));
  const Status saved = call.has("without-backup") ? Ok{} : back_up_new_ca(call);
  if (saved) return Ok{};
  TRY(ca_step(signer, "end"));
  return Error{Code::io, "the CA stays as it was, because the backup of the new key has failed: " + saved.error().what};
}

// A site's next machine needs the bundle too. A running download names its order by hash, so that one must stay.
bool needs_new_signature(const KnownSite& site, fleet::Kind kind) {
  const fleet::Report report = site.record ? site.record->report : fleet::Report();
  if (kind == fleet::Kind::order) return site.order.has_value();
  return kind == fleet::Kind::upgrade && site.upgrade && site.upgrade->serial > report.upgrade.serial;
}

// By their keys. Whoever may write to the topic must not get a signature this way, so the former one is checked.
Result<std::map<std::string, std::string>> orders_to_sign(Cluster& cluster, const enrol::Key& former) {
  std::map<std::string, std::string> documents;
  if (!cluster.topic(fleet::sites_topic)) return documents;
  SiteLog sites(cluster);
  TRY(sites.read_on());
  const auto visit = [&](const EventView& record) {
    const auto key = fleet::parse_key(record.key());
    if (!key || !needs_new_signature(sites.site(key->agent), key->kind)) return true;
    documents.erase(std::string(record.key()));
    if (const auto document = enrol::verified_document(former, record.value()))
      documents.emplace(record.key(), *document);
    return true;
  };
  TRY(Follower(cluster, std::string(fleet::sites_topic)).read_on(visit));
  return documents;
}

Result<std::int64_t> sign_orders_again(Cluster& cluster, const Signer& signer, const std::string& former_pem) {
  const auto former = enrol::Key::from_public_pem(former_pem);
  if (!former) return Error{Code::io, "edgelog-enrol has not named the former key"};
  const auto orders = TAKE(orders_to_sign(cluster, *former));
  if (orders.empty()) return std::int64_t{0};
  std::vector<std::string> documents;
  for (const auto& [key, document] : orders) documents.push_back(document);
  const auto signed_texts = TAKE(signer.sign(documents));
  TableWriter table(cluster, std::string(fleet::sites_topic));
  auto next = signed_texts.begin();
  for (const auto& [key, document] : orders) table.put(key, *next++);
  TRY(table.flush());
  return std::ssize(documents);
}

// The workers keep what they run, but a new server would refuse the former signature.
Status sign_pipeline_again(Cluster& cluster, const backup::Path& root, const Signer& signer,
                           const std::string& former_pem) {
  TRY(enrol::refresh_workers_ca(root / "var/lib/edgelog-enrol"));
  const auto applied = TAKE(applying::read_applied({cluster, root.string(), enrol::Key::from_public_pem(former_pem)}));
  return applied.newest ? applying::write_definition(cluster, signer, *applied.newest) : Ok{};
}

Status switch_to_new_ca(Call& call, const backup::Path& root, const Signer& signer) {
  const auto switched = TAKE(ca_step(signer, "switch"));
  const auto orders = sign_orders_again(call.cluster(), signer, switched.text("former"));
  if (!orders)
    return Error{Code::io, "the CA is replaced, but the orders are not signed again; repeat this command: " +
                               orders.error().what};
  if (const Status done = sign_pipeline_again(call.cluster(), root, signer, switched.text("former")); !done)
    return Error{Code::io,
                 "the CA is replaced, but the pipeline is not signed again; repeat this command: " + done.error().what};
  std::vector<std::string> lines{
      fmt::format("This server has a new CA, and has signed {} again.", plural(*orders, "order")),
      advice_on_backup(call, root), "To see who has moved: sudo edgelog agent enrolled"};
  if (!switched.texts("server").empty()) {
    lines.emplace_back("The other servers STILL ACCEPT the old CA. On each of them, within an hour:");
    call.exit_code = 3;
  }
  for (const std::string& command : switched.texts("server")) lines.push_back("  " + command);
  TRY(print_lines(call, lines));
  TRY(ca_step(signer, "end"));
  return Ok{};
}

}  // namespace

Status replace_ca_command(Call& call) {
  const auto root = TAKE(folder_flag(call, "root", "/"));
  const backup::Path folder = root / "var/lib/edgelog-enrol";
  const io::OwnedDescriptor lock(::open(folder.c_str(), O_RDONLY | O_CLOEXEC));
  if (!lock) return Error{Code::io, io::system_error("open", folder).what + "; run this with sudo, on a server"};
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) return Error{Code::locked, "another command is replacing the CA"};
  TRY(call.connect());
  const Signer signer(folder);
  const auto survey = TAKE(ca_step(signer, "survey"));
  if (survey.number("switched") != 0) {
    tell("An earlier replacement was interrupted. This command finishes it, and makes no further CA.");
    return call.has("dry-run") ? Ok{} : switch_to_new_ca(call, root, signer);
  }
  const auto agreed = TAKE(agree_to_new_ca(call, root, survey));
  if (!agreed) return Ok{};
  TRY(prepare_new_ca(call, signer));
  return switch_to_new_ca(call, root, signer);
}

}  // namespace edgelog::ops::cli
