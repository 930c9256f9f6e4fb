#pragma once
// What an input remembers from one start to the next: values by key, kept in the agent's log. A change is appended
// there, so a commit writes one page however many keys it changes. Pure; the caller stores the rows that it gets.
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace edgelog::agent {

class InputNotes {
 public:
  using Values = std::map<std::string, std::string, std::less<>>;

  // The NotesRow::entries that make this change. An empty value deletes the key.
  static std::string entry(std::string_view key, std::string_view value);
  // Takes the key and the value of the first entry off `entries`. False: there is none.
  static bool next_entry(std::string_view& entries, std::string_view& key, std::string_view& value);

  // Entries that the log has, or is about to get.
  void apply(std::string_view entries);
  // Once most of what the log has is outdated: entries that replace all of it.
  std::optional<std::string> take_compacted();

  std::string_view find(std::string_view key) const;  // empty: there is none
  const Values& values() const { return values_; }

 private:
  Values values_;
  std::size_t bytes_ = 0, stored_bytes_ = 0;  // of the entries that count, and of all in the log
};

}  // namespace edgelog::agent
