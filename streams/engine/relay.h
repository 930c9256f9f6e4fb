#pragma once
// Passes the corrections of another query's windows through a query without windows. Each result names the result that
// it stems from, so that a reader replaces it in turn. If a correction no longer gives a key that it gave before, that
// key is retracted. The keys come from the query's own result topic, and this is a cache of them. One thread.

#include <map>
#include <set>
#include "streams/core/ranges.h"
#include "streams/engine/event.h"
#include "streams/query/output.h"

namespace edgelog::streams {

std::string write_source_header(const Output& result);
// A result without key and value; nothing if the header is empty or malformed.
std::optional<Output> read_source_header(std::string_view header);

class Relay {
 public:
  explicit Relay(const Query& query) : query_(query) {}

  // Whether it has all results of the window. That must hold before it takes an event that replaces another.
  bool knows(Millis window) const { return window >= known_.from && window < known_.to; }
  // Forgets all. The caller then gives recall() each result in the topic from `window` on, in the topic's order.
  void begin_recall(Millis window);
  void recall(const Output& result);

  // `results` has those of `event` from `first` on. Labels them, and appends retractions.
  void pass_on(const Event& event, std::vector<Output>& results, std::size_t first);

 private:
  using Keys = std::set<std::pair<std::uint64_t, std::string>>;  // each with its source
  void note(const Output& result);
  bool is_crowded() const { return bytes_ > query_.memory / 8 && windows_.size() > 1; }
  void forget(Millis window);

  const Query& query_;
  Range known_;
  std::map<Millis, Keys> windows_;
  std::size_t bytes_ = 0;
};

}  // namespace edgelog::streams
