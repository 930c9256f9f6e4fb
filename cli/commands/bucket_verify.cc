// edgelog bucket verify.
#include <fmt/core.h>

#include "cli/commands/commands.h"
#include "cli/commands/recovery.h"
#include "cloud-broker/restore/drivers/verify.h"

namespace edgelog::ops::cli {
namespace {

Status print_damage(const Call& call, const restore::VerifyReport::Damage& damage) {
  const restore::Loss& loss = damage.loss;
  if (!call.has("json")) {
    print_line(printable(fmt::format("{}: offsets {} to {} are damaged or missing: {}", damage.partition,
                                     loss.base.value(), loss.end.value() - 1, loss.why)));
    return Ok{};
  }
  return print_json([&](Document& out) {
    out.put("partition", damage.partition);
    out.put("first_offset", loss.base.value());
    out.put("last_offset", loss.end.value() - 1);
    out.put("reason", loss.why);
  });
}

}  // namespace

Status bucket_verify(Call& call) {
  const auto root = TAKE(folder_flag(call, "root", "/"));
  backup::RemoteFlags flags = remote_flags(call);
  if (!call.words.empty()) flags["url"] = call.words[0];
  const auto remote = TAKE(backup::remote_settings(flags, root, {}));
  if (remote.settings.url.empty())
    return Error{Code::invalid, "name a bucket, or run this with sudo on a server whose broker.toml has [remote]"};
  const auto opened = TAKE(bucket::open(remote.settings));
  ByteProgress progress;
  const auto report =
      restore::verify({*opened, Prng(0)}, call.text("generation"),
                      [&progress](std::int64_t bytes, std::int64_t total) { progress("Reading", bytes, total); });
  if (!report) return report.error();
  std::int64_t damaged = 0;
  for (const restore::VerifyReport::Damage& damage : report->damaged) {
    damaged += damage.loss.end - damage.loss.base;
    TRY(print_damage(call, damage));
  }
  for (const std::string& warning : report->warnings) tell(printable("edgelog: no event is lost, but " + warning));
  if (!report->damaged.empty() || !report->warnings.empty()) call.exit_code = 1;
  const std::string outcome =
      damaged == 0 ? "All events are intact."
                   : fmt::format(
                         "{} cannot be read there. Brokers upload again what their disks still have; put other "
                         "objects back from a copy of the bucket, or restore a backup file that has them.",
                         plural(damaged, "event"));
  return call.done(
      fmt::format("Read {} with {} in {} of generation {}. {}", plural(report->objects, "object"),
                  size_text(report->bytes), plural(report->partitions, "partition"), report->generation, outcome),
      {{"objects", report->objects},
       {"bytes", report->bytes},
       {"events", report->events},
       {"damaged_events", damaged}});
}

}  // namespace edgelog::ops::cli
