#include "edge-agent/mapping/input_notes.h"

#include <array>
#include <cstdint>

#include "common/base/bytes.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t note_head_bytes = 8;  // the lengths of key and value, in 32 bits each
constexpr std::size_t outdated_notes_bytes_min = 64 << 10;

}  // namespace

std::string InputNotes::entry(std::string_view key, std::string_view value) {
  std::array<std::byte, note_head_bytes> head{};
  store_big(head.data(), static_cast<std::uint32_t>(key.size()));
  store_big(head.data() + 4, static_cast<std::uint32_t>(value.size()));
  return std::string(as_text(head)).append(key).append(value);
}

bool InputNotes::next_entry(std::string_view& entries, std::string_view& key, std::string_view& value) {
  if (entries.size() < note_head_bytes) return false;
  const std::size_t key_bytes = load_big<std::uint32_t>(as_bytes(entries).data());
  const std::size_t value_bytes = load_big<std::uint32_t>(as_bytes(entries).data() + 4);
  const std::string_view rest = entries.substr(note_head_bytes);
  if (key_bytes > rest.size() || value_bytes > rest.size() - key_bytes) return false;
  key = rest.substr(0, key_bytes);
  value = rest.substr(key_bytes, value_bytes);
  entries = rest.substr(key_bytes + value_bytes);
  return true;
}

void InputNotes::apply(std::string_view entries) {
  stored_bytes_ += entries.size();
  for (std::string_view key, value; next_entry(entries, key, value);) {
    if (const auto known = values_.find(key); known != values_.end()) {
      bytes_ -= note_head_bytes + key.size() + known->second.size();
      values_.erase(known);
    }
    if (value.empty()) continue;
    bytes_ += note_head_bytes + key.size() + value.size();
    values_.emplace(key, value);
  }
}

std::optional<std::string> InputNotes::take_compacted() {
  if (stored_bytes_ < 2 * bytes_ + outdated_notes_bytes_min) return std::nullopt;
  std::string entries;
  for (const auto& [key, value] : values_) entries += entry(key, value);
  stored_bytes_ = entries.size();
  return entries;
}

std::string_view InputNotes::find(std::string_view key) const {
  const auto known = values_.find(key);
  return known == values_.end() ? std::string_view() : known->second;
}

}  // namespace edgelog::agent
