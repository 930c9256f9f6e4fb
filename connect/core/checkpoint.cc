#include "connect/core/checkpoint.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <sstream>

#include "common/base/hash.h"

namespace edgelog::connect {

Snapshot::Snapshot(std::string text) {
  std::replace_if(text.begin(), text.end(), [](char c) { return c == ':' || c == ','; }, ' ');
  std::istringstream from(text);
  std::uint64_t xid = 0;
  from >> xid >> xid;
  next_ = static_cast<std::uint32_t>(xid);
  while (from >> xid) running_.insert(static_cast<std::uint32_t>(xid));
}

bool Snapshot::sees(std::uint32_t xid) const {
  return static_cast<std::int32_t>(xid - next_) < 0 && !running_.contains(xid);
}

bool UnsureKeys::add(std::string_view key) {
  constexpr std::size_t keys_max = 1'000;
  if (all || !hashes.insert(fnv1a(key)).second) return false;
  if (hashes.size() > keys_max) *this = {true, {}};
  return true;
}

bool UnsureKeys::contains(std::string_view key) const { return all || hashes.contains(fnv1a(key)); }

std::string encode(const Checkpoint& checkpoint) {
  const auto word = [](const std::string& text) { return text.empty() ? "-" : text; };
  const auto& [columns, members, publication] = checkpoint.fingerprint;
  const auto& [position, end] = checkpoint.topic;
  const std::string mark = position.empty() ? "" : fmt::format(" topic {} {}", position, end);
  return fmt::format("edgelog-2 {} {} {} {} {} {} {} {} {:d} {:d} {}{}", static_cast<char>(checkpoint.phase),
                     word(checkpoint.origin), word(columns), word(members), word(publication),
                     word(checkpoint.snapshot), word(checkpoint.void_position), checkpoint.snapshot_lsn,
                     checkpoint.computed, checkpoint.unsure.all, fmt::join(checkpoint.unsure.hashes, " "), mark);
}

std::optional<Checkpoint> decode_checkpoint(const std::string& text) {
  std::istringstream from(text);
  Checkpoint checkpoint;
  std::string version;
  char phase = 0;
  from >> version >> phase;
  auto& [columns, members, publication] = checkpoint.fingerprint;
  for (std::string* word :
       {&checkpoint.origin, &columns, &members, &publication, &checkpoint.snapshot, &checkpoint.void_position})
    if (from >> *word && *word == "-") word->clear();
  from >> checkpoint.snapshot_lsn >> checkpoint.computed >> checkpoint.unsure.all;
  if (!from || version != "edgelog-2" || std::string_view("flse").find(phase) == std::string_view::npos)
    return std::nullopt;
  checkpoint.phase = static_cast<Checkpoint::Phase>(phase);
  for (std::uint64_t hash = 0; from >> hash;) checkpoint.unsure.hashes.insert(hash);
  from.clear();
  if (std::string word; from >> word && word == "topic") from >> checkpoint.topic.position >> checkpoint.topic.end;
  return checkpoint;
}

}  // namespace edgelog::connect
