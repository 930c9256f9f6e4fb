#include "edge-agent/adapters/log/copy_store.h"

#include <algorithm>
#include <bit>
#include <filesystem>

#include "common/base/assert.h"
#include "common/base/log.h"
#include "common/uplink/names.h"

namespace edgelog::agent {
namespace {

// Another database, or an older state of this one, gives the same indexes to other events. Each start of an agent draws
// new origins, so only the database that took the newest copied event knows its origin as its own.
bool are_copies_of(const CopyFolder& copies, const StreamRow& stream, const std::vector<ProducerRow>& producers) {
  const ProducerId origin = copies.last_origin();
  if (origin == no_producer || copies.last() >= stream.next) return false;
  const auto is_own = [&](const ProducerRow& row) { return row.id == origin && !row.stranger; };
  return std::ranges::any_of(producers, is_own) ||
         std::ranges::count(stream.delivered, origin, &DeliveredSpan::origin) > 0;
}

}  // namespace

std::vector<StreamId> CopyStore::open(const Persisted& database) {
  std::vector<StreamId> with_copies;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(path_, error), end; entry != end; entry.increment(error)) {
    const std::string topic = entry->path().filename().string();
    if (!uplink::valid_topic(topic) || folder(topic).empty()) continue;
    const auto stream = std::ranges::find(database.streams, topic, &StreamRow::topic);
    if (stream != database.streams.end() && are_copies_of(folder(topic), *stream, database.producers)) {
      with_copies.push_back(stream->id);
      continue;
    }
    LOG(warning, "stream {}: deleting its copies of delivered events, which do not belong to this database", topic);
    report(folder(topic).drop_all());
  }
  return with_copies;
}

CopyFolder& CopyStore::folder(const std::string& topic) {
  if (const auto found = folders_.find(topic); found != folders_.end()) return found->second;
  ASSERT(uplink::valid_topic(topic));  // So it is the name of one folder.
  return folders_.try_emplace(topic, path_ + "/" + topic).first->second;
}

void CopyStore::report(const Status& status) {
  if (status || !std::has_single_bit(++failures_)) return;
  LOG(warning, "copies of delivered events: {} ({} failures so far); a restored server may not get these events back",
      status.error().what, failures_);
}

void CopyStore::keep(const std::string& topic, const KeepCopy& op, Bytes batch) {
  if (std::ssize(batch) > bytes_max_) return;
  const std::int64_t file_bytes = std::clamp<std::int64_t>(bytes_max_ / 16, 4 << 10, 1 << 20);
  report(folder(topic).append({op.row.first, op.row.last, op.row.origin, op.place, batch}, file_bytes));
}

void CopyStore::perform(const std::string& topic, const NotePlace& op) { report(folder(topic).note_place(op)); }

void CopyStore::perform(const std::string& topic, const AgeCopies& op) { report(folder(topic).age(op)); }

void CopyStore::perform(const std::string& topic, const DropCopies&) { report(folder(topic).drop_all()); }

BatchRow CopyStore::seal(const std::string& topic, const SealRefill& op, uplink::OriginForm form) {
  const BatchRow row = (sealed_[op.wanted.stream] = seal_refill(op, topic, folder(topic), codec_, form)).row;
  if (row.count() > 0 && op.place.is_pending()) perform(topic, NotePlace{row.first, row.last, op.place});
  return row;
}

std::optional<Buffer> CopyStore::sealed(StreamId stream, EventIndex first) const {
  const auto found = sealed_.find(stream);
  if (found == sealed_.end() || found->second.row.first != first || found->second.bytes.empty()) return std::nullopt;
  return found->second.bytes;
}

void CopyStore::limit_to(std::int64_t bytes_max) {
  bytes_max_ = std::max<std::int64_t>(bytes_max, 0);
  const auto size = [](const auto& entry) { return entry.second.bytes(); };
  while (bytes() > bytes_max_) report(std::ranges::max_element(folders_, {}, size)->second.drop_oldest_file());
}

std::int64_t CopyStore::bytes() const {
  std::int64_t sum = 0;
  for (const auto& [topic, copies] : folders_) sum += copies.bytes();
  return sum;
}

}  // namespace edgelog::agent
