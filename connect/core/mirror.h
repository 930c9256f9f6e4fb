#pragma once
// What a topic holds of a table, and where the two differ. Keeps a hash of each value, not the value: a table of a
// million rows takes about 150 MB. Beyond its capacity it covers only a range of key hashes, and a comparison
// takes one pass for each range.
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::connect {

class Mirror {
 public:
  enum class Row : unsigned char { same, differs, twice };

  explicit Mirror(std::size_t capacity) : capacity_(capacity) {}

  bool covers(std::string_view key) const;
  // Forgets everything and covers the keys that come next. False, and no change, if there are none.
  bool next_range();

  // A record of the topic; no value is a tombstone. Keys that the source did not write are never deleted.
  void learn(std::string_view key, std::optional<std::string_view> value, bool ours);

  // One comparison: begin(), see() for each row that it covers, and gone() for the keys that were not seen.
  void begin() { ++pass_; }
  Row see(std::string_view key, std::string_view value);
  std::vector<std::string> gone() const;

  std::size_t size() const { return entries_.size(); }
  void clear() { *this = Mirror(capacity_); }

 private:
  struct Entry {
    std::uint64_t hash = 0;
    std::uint32_t seen = 0;  // the last pass that found the key in the table
    bool ours = false;
    bool holds = false;  // the topic has a value for it
  };
  void shrink();

  std::size_t capacity_;
  std::uint64_t first_ = 0, last_ = UINT64_MAX;
  std::map<std::string, Entry, std::less<>> entries_;
  std::uint32_t pass_ = 0;
};

}  // namespace edgelog::connect
