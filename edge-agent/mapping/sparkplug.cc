#include "edge-agent/mapping/sparkplug.h"

#include <fmt/format.h>

#include "common/base/hash.h"
#include "common/fleet/mapping_advice.h"
#include "common/text/strings.h"
#include "edge-agent/mapping/json.h"
#include "edge-agent/mapping/protobuf.h"
#include "edge-agent/mapping/sparkplug_value.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t nodes_max = 10'000;
constexpr std::uint64_t seq_modulus = 256;
constexpr std::string_view malformed = "not a Sparkplug B payload";

// Fields of Payload.
enum : std::uint32_t {
  payload_timestamp = 1,
  payload_metrics = 2,
  payload_seq = 3,
  payload_uuid = 4,
  payload_body = 5
};

struct Address {
  std::string_view type;
  SparkplugBirths::Owner owner;
};

// spBv1.0/GROUP/TYPE/NODE[/DEVICE]
Address address_of(std::string_view topic) {
  std::array<std::string_view, 4> levels;
  for (std::string_view& level : levels) level = text::take_until(topic, '/');
  return {levels[2], {std::string(levels[1]) + "/" + std::string(levels[3]), std::string(topic)}};
}

struct PayloadHead {
  std::optional<std::uint64_t> timestamp, seq;
  std::string_view refusal;
};

PayloadHead write_payload(Bytes payload, const std::function<void(SparkplugMetric&)>& visit, SparkplugWriter& out) {
  PayloadHead head;
  ProtobufReader fields(payload);
  while (head.refusal.empty() && fields.next()) {
    if (fields.field() == payload_timestamp) head.timestamp = fields.number();
    if (fields.field() == payload_seq) head.seq = fields.number();
    if (fields.field() == payload_uuid && fields.text() == "SPBV1.0_COMPRESSED")
      head.refusal = "compressed Sparkplug payload";
    if (fields.field() == payload_uuid && !fields.text().empty()) out.string("uuid", fields.text());
    if (fields.field() == payload_body && !fields.bytes().empty()) out.string("body", base64(fields.bytes()));
    if (fields.field() == payload_metrics && !out.metric(fields.bytes(), visit)) head.refusal = malformed;
  }
  if (fields.malformed()) head.refusal = malformed;
  if (head.timestamp) out.number("timestamp", *head.timestamp);
  if (head.seq) out.number("seq", *head.seq);
  return head;
}

}  // namespace

bool Sparkplug::is_node_birth(std::string_view topic) { return address_of(topic).type == "NBIRTH"; }

std::optional<std::uint64_t> Sparkplug::Count::place(std::uint64_t next_seq, std::uint32_t hash) {
  const std::uint64_t behind = (seq - next_seq) % seq_modulus;
  if (behind < window && behind <= number) {
    const std::uint32_t seen = hashes[(number - behind) % window];
    if (seen == hash) return number - behind;
    if (seen == 0 || behind == 0) return std::nullopt;  // overtaken, or from a node that does not count
  }
  for (std::uint64_t ahead = seq_modulus - behind; ahead > 0; --ahead) hashes[++number % window] = 0;
  hashes[number % window] = hash;
  seq = next_seq;
  return number;
}

std::optional<std::uint64_t> Sparkplug::Count::missing_number(std::uint64_t late_seq) const {
  const std::uint64_t behind = (seq - late_seq) % seq_modulus;
  if (behind >= window || behind > number || hashes[(number - behind) % window] != 0) return std::nullopt;
  return number - behind;
}

void Sparkplug::restart_count(const std::string& node, std::uint64_t birth, std::uint64_t seq, std::uint32_t hash) {
  if (counts_.size() >= nodes_max && !counts_.contains(node)) counts_.erase(counts_.begin());
  counts_[node] = Count{birth, seq, 0, {hash}};
}

std::string Sparkplug::advice() const {
  constexpr std::size_t named_max = 3;
  if (unnamed_.empty()) return {};
  std::string names;
  std::size_t named = 0;
  for (auto owner = unnamed_.begin(); owner != unnamed_.end() && named < named_max; ++owner, ++named)
    names +=
        fmt::format("{}{}{}{}", named == 0 ? "" : ", ", owner->first, owner->second.empty() ? "" : "/", owner->second);
  return fmt::format(
      "{}, so they are stored by alias until you restart the node or send it `Node Control/Rebirth`: {}{}",
      fleet::unnamed_metrics_advice, names, unnamed_.size() > named ? " and others" : "");
}

std::string Sparkplug::unnamed_texts() const {
  if (unnamed_texts_ == 0) return {};
  return fmt::format("Sparkplug texts that were left out, since without a name they may be passwords: {}",
                     unnamed_texts_);
}

std::string_view Sparkplug::decode(std::string_view topic, Bytes payload, std::string& json) {
  overtaken_.reset();
  const Address address = address_of(topic);
  const bool is_birth = address.type.ends_with("BIRTH");
  const SparkplugBirth* known = is_birth ? nullptr : births_.find(address.owner);
  SparkplugBirth announced;
  bool lacks_names = false;
  const auto visit = [&](SparkplugMetric& metric) {
    if (is_birth) announced.add(metric);
    if (known != nullptr) known->complete(metric);
    unnamed_texts_ += metric.is_left_out() ? 1U : 0U;
    lacks_names = lacks_names || (metric.name.empty() && metric.has_alias);
  };
  SparkplugWriter out(json, address.type);
  const PayloadHead head = write_payload(payload, visit, out);
  if (!head.refusal.empty()) return head.refusal;
  if (is_birth) births_.learn(address.owner, std::move(announced));
  if (is_birth) unnamed_.erase(address.owner);
  if (lacks_names && address.type.ends_with("DATA") && unnamed_.size() < nodes_max) unnamed_.insert(address.owner);
  if (known != nullptr && known->restored) out.flag("birthRestored");

  const std::string& node = address.owner.first;
  const auto hash = static_cast<std::uint32_t>((fnv1a(as_text(payload)) ^ fnv1a(topic)) >> 16) | 1;
  if (address.type == "NBIRTH") counts_.erase(node);
  if (address.type == "NBIRTH" && head.seq) restart_count(node, head.timestamp.value_or(0), *head.seq, hash);
  // NDEATH is the node's will: it was written before the birth, so a `seq` in it means nothing.
  if (const auto count = counts_.find(node); count != counts_.end() && head.seq && address.type != "NDEATH") {
    if (const auto number = count->second.place(*head.seq, hash)) {
      out.number("birth", count->second.birth);
      out.number("number", *number);
    } else if (const auto missing = count->second.missing_number(*head.seq)) {
      overtaken_ = Overtaken{node, count->second.birth, *missing};
    }
  }
  out.finish();
  return {};
}

}  // namespace edgelog::agent
