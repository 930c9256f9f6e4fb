#include "edge-agent/mapping/retained_states.h"

#include <array>

#include "common/base/hash.h"

namespace edgelog::agent {
namespace {

constexpr std::string_view complete_key = "c";
constexpr std::size_t digest_bytes = 8;

std::string digest_text(std::uint64_t digest) {
  std::array<std::byte, digest_bytes> bytes{};
  store_big(bytes.data(), digest);
  return std::string(as_text(bytes));
}

}  // namespace

RetainedVerdict judge_arrival(const InputNotes& notes, std::string_view topic, Bytes payload, Arrival arrival,
                              std::uint64_t subscriptions) {
  const std::string key = 'r' + digest_text(fnv1a(topic));
  const std::string_view noted = notes.find(key);
  const bool known = noted.size() == 2 * digest_bytes;
  if (!known && arrival == Arrival::passing) return {};
  const bool complete = notes.find(complete_key) == digest_text(subscriptions);
  if (!known && notes.values().size() >= retained_topics_max)  // no room, so a topic without a note proves nothing
    return {arrival == Arrival::snapshot, complete ? InputNotes::entry(complete_key, {}) : ""};
  if (arrival == Arrival::retained && payload.empty()) return {false, known ? InputNotes::entry(key, {}) : ""};

  const std::string digest = digest_text(fnv1a(as_text(payload)));
  std::string retained = known ? std::string(noted.substr(0, digest_bytes)) : digest;
  std::string last = known ? std::string(noted.substr(digest_bytes)) : digest;
  const bool old = arrival == Arrival::snapshot && (known ? digest == retained || digest == last : !complete);
  if (arrival == Arrival::snapshot || arrival == Arrival::retained) retained = digest;
  if (!old) last = digest;
  const std::string value = retained + last;
  return {old, value == noted ? "" : InputNotes::entry(key, value), old && !known};
}

std::string snapshots_complete(const InputNotes& notes, std::uint64_t subscriptions) {
  const std::string value = digest_text(subscriptions);
  const bool full = notes.values().size() >= retained_topics_max;
  return full || notes.find(complete_key) == value ? "" : InputNotes::entry(complete_key, value);
}

}  // namespace edgelog::agent
