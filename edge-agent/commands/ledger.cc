#include "edge-agent/commands/ledger.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/hash.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/uplink/command_order.h"
#include "common/wire/codec.h"

namespace edgelog::commands {
namespace {

constexpr char row_version = 1;

std::string key_of(const Received& received) {
  const uplink::Command& command = received.command;
  return fmt::format("{} {} {} {}", received.topic, command.position.epoch.value(), command.position.offset.value(),
                     command.timestamp.value());
}

std::int64_t offset_in_key(std::string_view key) {
  std::string_view word;
  for (int i = 0; i < 3; ++i) word = text::take_until(key, ' ');
  return text::to_number<std::int64_t>(word).value_or(-1);
}

}  // namespace

Ledger::Ledger(const Notes& notes) {
  for (const auto& [key, value] : notes) {
    if (!value.starts_with(row_version)) continue;
    wire::Decoder decoder(as_bytes(value).subspan(1), 0, false);
    Row row;
    Row::describe(decoder, row);
    if (decoder.ok() && keys_.emplace(row.number, key).second) rows_.emplace(key, std::move(row));
  }
}

Ledger::Row Ledger::row_of(const Received& received) {
  const uplink::Command& command = received.command;
  return {.timestamp = command.timestamp,
          .device_hash = static_cast<std::int64_t>(fnv1a(command.device, fnv1a(received.topic + '/'))),
          .value_hash = static_cast<std::int64_t>(fnv1a(command.value)),
          .age_ms = command.age_ms,
          .superseded = command.superseded};
}

std::optional<Ledger::Mark> Ledger::find(const Received& received) const {
  const auto found = rows_.find(key_of(received));
  return found == rows_.end() ? std::nullopt : std::optional(found->second.mark);
}

NoteChanges Ledger::put(const Received& received, Mark mark) {
  Row row = row_of(received);
  row.mark = mark;
  row.number = keys_.empty() ? 0 : keys_.rbegin()->first + 1;
  if (mark == Mark::publishing) {
    row.topic = received.topic;
    row.command = received.command;
    row.site = received.site;
  }
  Buffer bytes(1, std::byte{row_version});
  wire::Encoder encoder(bytes, 0, false);
  Row::describe(encoder, row);

  const std::string key = key_of(received);
  NoteChanges changes;
  changes.emplace_back(key, as_text(bytes));
  if (const auto before = rows_.find(key); before != rows_.end()) keys_.erase(before->second.number);
  keys_.emplace(row.number, key);
  rows_.insert_or_assign(key, std::move(row));
  for (; rows_.size() > commands_max; keys_.erase(keys_.begin())) {
    changes.emplace_back(keys_.begin()->second, "");
    rows_.erase(keys_.begin()->second);
  }
  return changes;
}

std::vector<Received> Ledger::interrupted() const {
  std::vector<Received> all;
  for (const auto& [number, key] : keys_)
    if (const Row& row = rows_.at(key); row.command) all.push_back({row.topic, *row.command, row.site});
  return all;
}

bool Ledger::are_copies(const Row& a, const Row& b) {
  return a.device_hash == b.device_hash && a.timestamp == b.timestamp && a.value_hash == b.value_hash;
}

bool Ledger::has_copy(const Received& received) const {
  const Row own = row_of(received);
  const std::string own_key = key_of(received);
  return std::ranges::any_of(rows_,
                             [&](const auto& one) { return are_copies(one.second, own) && one.first != own_key; });
}

// A timestamp that lies ahead of the server's clock by now was wrong, and must not block the device until then.
bool Ledger::is_replay(const Received& received) const {
  const Row own = row_of(received);
  const std::string own_key = key_of(received);
  const WallMillis believed_until{(own.timestamp + uplink::command_ahead_max).value() + own.age_ms};
  const Row* last = nullptr;
  bool had_copy = false;
  for (const auto& [key, row] : rows_) {
    if (row.mark == Mark::dropped || row.device_hash != own.device_hash || key == own_key) continue;
    if (row.timestamp <= believed_until && uplink::is_outdated(own.timestamp, row.timestamp)) return true;
    had_copy = had_copy || are_copies(row, own);
    if (last == nullptr || row.number > last->number) last = &row;
  }
  if (last == nullptr) return false;
  const auto gave_way_to_last = [&](const auto& one) {
    return are_copies(one.second, own) && one.second.number < last->number &&
           offset_in_key(one.first) < offset_in_key(keys_.at(last->number));
  };
  if (uplink::copy_is_replay(own.timestamp, last->timestamp))
    return had_copy || std::ranges::any_of(rows_, gave_way_to_last);
  // A burst reaches the log together, whereas its replay comes after the site has got all of it.
  const bool came_together = last->superseded || own.age_ms - last->age_ms <= to_millis(uplink::command_ahead_max);
  return had_copy && (!came_together || last->value_hash == own.value_hash);
}

}  // namespace edgelog::commands
