#include "cloud-broker/tier/manifest.h"

#include <algorithm>

#include "cloud-broker/tier/sealing.h"

namespace edgelog::broker::tier {

Buffer encode(const Manifest& manifest) { return seal_message(disklog::SealedKind::tier_manifest, manifest); }

Result<Manifest> decode_manifest(Bytes stored, const std::string& key) {
  auto manifest = unseal_message<Manifest>(disklog::SealedKind::tier_manifest, stored, key);
  if (!manifest) return manifest;
  const auto apart = [](const Entry& one, const Entry& next) { return one.end != next.base; };
  if (std::ranges::adjacent_find(manifest->entries, apart) != manifest->entries.end())
    return Error{Code::corrupt, key + ": its objects do not follow each other"};
  return manifest;
}

Buffer encode_producers(Bytes snapshot, Offset end) {
  return disklog::seal(disklog::SealedKind::producers, static_cast<std::uint64_t>(end.value()), snapshot);
}

Result<Buffer> decode_producers(Bytes stored, const std::string& key) {
  auto sealed = TAKE(disklog::unseal(disklog::SealedKind::producers, stored, key));
  return std::move(sealed.payload);
}

Manifest stand_in(const Tier& lost, Offset end) {
  Manifest manifest{{}, std::min(lost.start, end), end, {}, {}, {}};
  if (end <= lost.start) return manifest;
  const auto share_of = [&](std::uint64_t bytes) {
    return bytes / static_cast<std::uint64_t>(lost.end - lost.start) * static_cast<std::uint64_t>(end - lost.start);
  };
  // Its timestamps are unknown. Taking them for append times lets searches for later times pass it.
  manifest.entries.push_back({lost.manifest, true, lost.start, end, share_of(lost.bytes), share_of(lost.stored_bytes),
                              0, lost.append_ms, lost.oldest.append_ms, lost.append_ms});
  return manifest;
}

Tier successor(const Tier& latest, const Manifest& manifest, LeaderEpoch epoch) {
  const std::vector<Entry>& entries = manifest.entries;
  ASSERT(manifest.start <= manifest.end);                                                                     // T2
  ASSERT(entries.empty() || (entries.front().base <= manifest.start && entries.back().end == manifest.end));  // T2
  Tier next{latest.folder, latest.whole, latest.version + 1, manifest.key, manifest.start, manifest.end};
  next.epoch = std::max(latest.epoch, epoch);
  for (const Entry& entry : manifest.entries) {
    next.bytes += entry.bytes;
    next.stored_bytes += entry.stored_bytes;
    next.append_ms = std::max(next.append_ms, entry.last_append_ms);
  }
  if (manifest.entries.empty()) return next;
  const Entry& first = manifest.entries.front();
  next.oldest = {first.base, first.end, first.bytes, first.last_append_ms};
  return next;
}

}  // namespace edgelog::broker::tier
