#pragma once
// The one way in which a command says what it would lose, and asks (docs/internals/decisions/backup.md).
#include <cstdint>
#include <string>
#include <vector>

#include "cli/commands/call.h"

namespace edgelog::ops::cli {

// "1,000 events since 2026-12-17 02:00:00". A negative time or count is left out.
std::string events_text(std::int64_t count, std::int64_t since_ms);
// "2026-12-17 02:00:00", in local time.
std::string second_text(std::int64_t ms);

class Consequences {
 public:
  void tell(std::string sentence) { lines_.push_back(std::move(sentence)); }
  // Something is lost, so the command asks.
  void warn(std::string sentence);
  // Adds indented rows to the last sentence. Of a long list it shows the beginning.
  void list(const std::vector<std::string>& rows);

  const std::vector<std::string>& lines() const { return lines_; }
  bool asks(const Call& call) const { return loses_ && !call.has("yes"); }

  // With --dry-run it prints the consequences and returns false. Otherwise, if something is lost and --yes is absent,
  // it shows them and has the user type `word`. An error means that the user has not agreed.
  Result<bool> agreed(const Call& call, const std::string& word) const;

 private:
  std::string text() const;

  std::vector<std::string> lines_;
  bool loses_ = false;
};

}  // namespace edgelog::ops::cli
