// edgelog restore --take-over: a cluster that was restored or moved becomes the real one.
#include <fmt/core.h>
#include <poll.h>
#include <unistd.h>

#include "cli/commands/consent.h"
#include "cli/commands/recovery.h"
#include "common/io/files.h"
#include "common/io/process.h"
#include "common/worker/pause.h"
#include "ops/kafka/deleted.h"

namespace edgelog::ops::cli {
namespace {

bool has_bucket_in_settings(const backup::Path& root) {
  if (!io::file_exists(root / backup::broker_settings)) return false;
  const auto remote = backup::remote_settings({}, root, {});
  return remote && !remote->settings.url.empty();
}

// Only brokers with a bucket have anything to take over, and others need not run.
bool may_have_bucket(const Call& call, const backup::Path& root) {
  if (call.has("brokers") || call.has("kafka-config")) return true;
  if (!io::file_exists(root / backup::broker_settings))
    return std::getenv("EDGELOG_BROKERS") != nullptr || std::getenv("EDGELOG_KAFKA_CONFIG") != nullptr;
  return has_bucket_in_settings(root);
}

// Scripts have never needed --yes for this, so only a person is asked.
void add_end_of_pause(Consequences& consequences, const Call& call) {
  constexpr const char* sentence =
      "This starts the alarms, alerts, connectors and queries of this server. Stop the original first: without a "
      "bucket nothing checks that, and both would send mail and write to your databases.";
  if (::isatty(STDIN_FILENO) != 0 && !call.has("dry-run"))
    consequences.warn(sentence);
  else
    consequences.tell(sentence);
}

Status add_take_over(Consequences& consequences, Call& call) {
  Cluster& cluster = call.cluster();
  if (!call.has("from-running")) TRY(await_lapse_of_claims([&cluster] { return bucket_in_use_until(cluster); }));
  const auto preview = preview_take_over(cluster, [](const std::string& doing) { show_progress(printable(doing)); });
  if (!preview) return preview.error();
  std::vector<std::string> rows;
  for (const DeletedHistory& row : preview->rows)
    if (row.is_listed()) rows.push_back(fmt::format("{}: {}", row.topic, events_text(row.events, row.since_ms)));
  if (rows.empty()) return Ok{};
  consequences.warn(fmt::format(
      "The bucket has events that this cluster lacks. To continue with them instead, restore again. Otherwise they "
      "are set aside for {}, for `edgelog topic undelete`, and then deleted:",
      duration_text(preview->keep_ms)));
  consequences.list(rows);
  return Ok{};
}

// False: it was a dry run.
Result<bool> take_over_history(Consequences& consequences, Call& call) {
  TRY(call.connect());
  const auto known = deleted_histories(call.cluster());
  if (!known && known.error().code != Code::unsupported) return known.error();
  if (known)
    TRY(add_take_over(consequences, call));
  else
    consequences.tell(
        "These brokers set nothing aside. If they have a bucket, they delete at once what this cluster lacks of it.");
  auto agreed = consequences.agreed(call, "take over");
  if (!agreed || !*agreed) return agreed;
  if (!consequences.asks(call))
    for (const std::string& line : consequences.lines()) tell(printable(line));
  TRY(take_over_bucket(call.cluster(), known && call.has("from-running")));
  return true;
}

}  // namespace

Status await_lapse_of_claims(const std::function<Result<WallMillis>()>& in_use_until) {
  constexpr int poll_ms = 500;
  const auto first = TAKE(in_use_until());
  if (const std::int64_t left_ms = first.value() - io::wall_now().value(); left_ms > 0)
    tell(fmt::format("Another cluster used this bucket a moment ago. Waiting {} to see whether it still runs.",
                     duration_text(left_ms + 1000)));
  for (WallMillis until = first; until > WallMillis{0}; ::poll(nullptr, 0, poll_ms)) {
    const auto now = TAKE(in_use_until());
    if ((until = now) > first)
      return Error{
          Code::io,
          "the cluster whose history this would take over is still running. Stop it first; or, if it cannot be "
          "reached and must stop uploading, add --from-running"};
  }
  return Ok{};
}

Status take_over_command(Call& call, const backup::Path& root) {
  const bool has_bucket = may_have_bucket(call, root);
  const backup::Path pause = root / backup::settings_folder / worker::pause_file;
  Consequences consequences;
  if (io::file_exists(pause) && !has_bucket_in_settings(root)) add_end_of_pause(consequences, call);
  const auto goes_on = has_bucket ? take_over_history(consequences, call) : consequences.agreed(call, "take over");
  if (!goes_on || !*goes_on) return goes_on ? Status(Ok{}) : goes_on.error();
  const std::string of_bucket = has_bucket ? " Any history in a bucket now belongs to this cluster." : "";
  if (::unlink(pause.c_str()) != 0)
    return errno == ENOENT
               ? call.done("Nothing is paused on this server. A restore pauses only the server that read the file." +
                           of_bucket)
               : io::system_error("remove", pause);
  TRY(backup::sync_folder(pause.parent_path()));
  return call.done(
      "This server has taken over: its alarms, alerts, connectors and queries start within a few seconds." + of_bucket);
}

}  // namespace edgelog::ops::cli
