#include "cli/commands/alert_losses.h"

#include <fmt/core.h>

#include "cli/fleet/signer.h"
#include "ops/kafka/table_writer.h"
#include "ops/model/loss_acknowledgements.h"
#include "ops/model/loss_alerts.h"

namespace edgelog::ops::cli {

Result<std::int64_t> acknowledge_losses(Call& call, const std::string& name) {
  const auto snapshot = TAKE(call.survey({.fleet = true}));
  TableWriter writer(call.cluster(), alerts_topic);
  std::int64_t count = 0;
  for (const Loss& loss : snapshot.losses) {
    // A gap that was reported late is old to this command, but news to the watcher and the console.
    if (loss.is_gap() ? loss.acknowledged : !is_alerting(loss, snapshot.at_ms)) continue;
    const Finding finding = finding_of_loss(snapshot, loss);
    if (name.empty() || (name != finding.kind && name != finding.site && name != finding.subject)) continue;
    writer.put(LossAcknowledgements::key_for(loss), LossAcknowledgements::value_for(loss, author_name()));
    tell(printable(fmt::format("{}: {}", label(finding.kind), finding.text())));
    if (!finding.site.empty() && std::ranges::count(call.concerned_sites, finding.site) == 0)
      call.concerned_sites.push_back(finding.site);
    ++count;
  }
  if (count > 0) call.concerned += call.concerned.empty() ? "losses" : "; losses";
  TRY(writer.flush());
  return count;
}

}  // namespace edgelog::ops::cli
