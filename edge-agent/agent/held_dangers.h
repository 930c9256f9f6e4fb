#pragma once
// The events in which a danger begins, for as long as the log has not acknowledged them. A detector that repeats its
// state adds none. Pure; the caller stores the notes.
#include <functional>
#include <map>
#include <optional>
#include <string_view>

#include "edge-agent/agent/alarm_changes.h"
#include "edge-agent/core/rows.h"

namespace edgelog::agent {

class HeldDangers {
 public:
  // Call it for each event that is stored. True: a danger begins in it, so add() it.
  bool is_new(std::string_view key, std::string_view value) { return changes_.begins_danger(key, value); }
  void add(Instant now, StreamId stream, EventIndex index);
  // Forgets each stream whose last danger is no longer in its backlog.
  void keep_only(const std::function<bool(StreamId, EventIndex)>& is_in_backlog);

  bool holds(StreamId stream) const { return last_.contains(stream); }
  // When the newest one was taken or restored. Nothing: none is held.
  std::optional<Instant> raised_at() const { return last_.empty() ? std::nullopt : std::optional(raised_at_); }

  // For the next start. They may outlast the delivery, so call keep_only() after restore().
  NotesRow notes() const;
  void restore(Instant now, const InputRows& rows);

 private:
  AlarmChanges changes_;
  std::map<StreamId, EventIndex> last_;
  Instant raised_at_{};
};

}  // namespace edgelog::agent
