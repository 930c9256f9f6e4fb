#include "ops/model/loss_acknowledgements.h"

#include <fmt/core.h>

#include "common/base/hash.h"
#include "ops/model/document.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

constexpr std::string_view loss_ack_prefix = "loss/";

}  // namespace

std::string LossAcknowledgements::key_for(const LossCause& cause) {
  const std::string identity =
      fmt::format("{}\n{}\n{}\n{}\n{}", cause.topic, cause.reporter, cause.name, cause.subject, cause.reason);
  return fmt::format("{}{:016x}", loss_ack_prefix, fnv1a(identity));
}

std::string LossAcknowledgements::value_for(const Loss& loss, const std::string& by) {
  return document([&](Document& out) {
    out.put("v", 1);
    out.put("records", loss.records);
    out.put("by", by);
  });
}

void LossAcknowledgements::add(json::Reader& reader, const EventView& record) {
  if (!record.key().starts_with(loss_ack_prefix)) return;
  const std::string key(record.key().substr(0, 64));
  by_key_.erase(key);
  const std::int64_t records = Object::parse(reader, record.value()).count("records");
  if (records > 0 && by_key_.size() < 10 * Losses::causes_max) by_key_[key] = {records, record.time_ms};
}

// A site may report an old loss late, which only the count shows. Retention lowers the count, which only the time
// shows.
void LossAcknowledgements::mark(std::vector<Loss>& losses) const {
  constexpr std::int64_t noticed_within_ms = 60'000;
  if (by_key_.empty()) return;
  for (Loss& loss : losses) {
    const auto found = by_key_.find(key_for(loss));
    loss.acknowledged = found != by_key_.end() && loss.records <= found->second.records &&
                        loss.last_ms <= found->second.at_ms + noticed_within_ms;
    loss.at_site.acknowledged = loss.acknowledged;
  }
}

}  // namespace edgelog::ops
