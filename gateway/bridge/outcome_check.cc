#include "gateway/bridge/outcome_check.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>

#include "common/json/object.h"
#include "common/text/numbers.h"
#include "common/uplink/names.h"
#include "gateway/core/proof.h"

namespace edgelog::gateway {
namespace {

constexpr std::size_t outcomes_plain_bytes_max = 1 << 20;  // An agent gathers 192 KiB.

struct OutcomeHeaders {
  std::optional<std::int64_t> proof;
  uplink::Correlation correlation;
};

// Nothing if there is a header that no agent writes.
std::optional<OutcomeHeaders> read_outcome_headers(const record::RecordView& view) {
  constexpr std::array of_transport{uplink::header_origin, uplink::header_fence, uplink::header_late,
                                    uplink::header_taken};
  OutcomeHeaders found;
  record::HeaderReader headers(view);
  for (record::HeaderView header; headers.next(header);) {
    const std::string_view value = as_text(header.value.value_or(Bytes{}));
    if (header.key == uplink::header_proof)
      found.proof = text::to_number<std::int64_t>(value);
    else if (found.correlation.name.empty() && uplink::is_correlation(header.key, value))
      found.correlation = {std::string(header.key), std::string(value)};
    else if (std::ranges::count(of_transport, header.key) == 0)
      return std::nullopt;
  }
  return found;
}

// Readers of JSON differ in which of two equal names counts, in whether case matters, and in how they read numbers.
bool reads_one_way_only(const json::Object& fields, const fleet::CommandId& id) {
  constexpr std::array<std::string_view, 9> names{"outcome", "reason", "by",      "agent",  "topic",
                                                  "epoch",   "offset", "sent_ms", "command"};
  const auto known = std::ranges::count_if(names, [&](std::string_view name) { return fields.has(name); });
  return known == std::ssize(fields.fields()) && fields.value("epoch").raw == std::to_string(id.epoch.value()) &&
         fields.value("offset").raw == std::to_string(id.offset.value()) &&
         fields.value("sent_ms").raw == std::to_string(id.sent.value());
}

bool is_proven_outcome(const record::RecordView& view, const OutcomeHeaders& headers, std::string_view agent,
                       std::string_view secret) {
  const std::string_view key = as_text(view.key.value_or(Bytes{})), value = as_text(view.value.value_or(Bytes{}));
  const auto fields = json::Object::parse(value);
  const auto outcome = fleet::read_outcome(value);
  return fields && outcome && outcome->agent == agent && fields->text("by") == "site" &&
         reads_one_way_only(*fields, outcome->id) &&
         headers.proof == proof_of(secret, {agent, key, outcome->id, headers.correlation});
}

}  // namespace

bool has_only_proven_outcomes(Bytes batch, std::string_view agent, std::string_view secret, record::Scratch& scratch) {
  const auto header = record::parse_header(batch);
  if (!header) return false;
  auto records = record::open_records(batch, *header, scratch, outcomes_plain_bytes_max);
  if (!records) return false;
  const bool is_fence = header->producer_epoch == uplink::fence_epoch;
  for (record::RecordView view; records->next(view);) {
    const auto headers = read_outcome_headers(view);
    if (!headers) return false;
    const bool is_empty = !view.key && !view.value && headers->correlation.name.empty();
    if (is_fence ? !is_empty : !is_proven_outcome(view, *headers, agent, secret)) return false;
  }
  return records->ok();
}

}  // namespace edgelog::gateway
