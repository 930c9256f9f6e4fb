#include "cloud-broker/transaction/records.h"

#include <algorithm>
#include <array>

#include "common/wire/codec.h"

namespace edgelog::broker::transaction {
namespace {

constexpr std::uint8_t format_version = 1;
// The last two are transient states of Kafka, which clients may name in filters.
constexpr std::array<std::string_view, 8> phase_names{"Empty",        "Ongoing",          "PrepareCommit",
                                                      "PrepareAbort", "CompleteCommit",   "CompleteAbort",
                                                      "Dead",         "PrepareEpochFence"};

Buffer versioned(const auto& content) {
  Buffer out;
  wire::Encoder encoder(out, format_version, false);
  encoder.field(format_version);
  encoder.field(content);
  return out;
}

bool parse(Bytes bytes, auto& content) {
  wire::Decoder decoder(bytes, format_version, false);
  std::uint8_t version = 0;
  decoder.field(version);
  decoder.field(content);
  return version == format_version && decoder.ok() && decoder.left() == 0;
}

}  // namespace

std::string_view phase_name(Phase phase) { return phase_names[static_cast<std::size_t>(phase)]; }

bool is_phase_name(std::string_view name) { return std::ranges::find(phase_names, name) != phase_names.end(); }

Buffer encode_key(const Record& record) { return versioned(record.id); }

std::optional<Buffer> encode_value(const Record& record) {
  return record.state ? std::optional(versioned(*record.state)) : std::nullopt;
}

std::optional<Record> decode(Bytes key, std::optional<Bytes> value) {
  Record record;
  if (!parse(key, record.id)) return std::nullopt;
  if (!value) return record;
  State& state = record.state.emplace();
  if (!parse(*value, state) || state.phase > Phase::complete_abort || state.timeout_ms < 0) return std::nullopt;
  return record;
}

}  // namespace edgelog::broker::transaction
