#pragma once
// The agent's record of the periods in which an input could not hear, and of the losses that it knows of there
// (docs/internals/decisions/losses.md). Pure; the caller stores note() and reports page().
//
// It never reads the site's clock. Until date() tells the true time, it counts on from the last run as if the agent had
// been away for no time, so all its times are lower bounds.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "common/fleet/coverage_page.h"
#include "edge-agent/core/rows.h"

namespace edgelog::agent {

// The record is the only note of an input of this name.
inline constexpr const char* coverage_notes = ".hearing";
// The last true time at which the agent ran, by its stored record. 0: it has never known the time.
WallMillis last_known_alive(std::string_view note);

class InputCoverage {
 public:
  static constexpr std::size_t full_page = 24, periods_max = 32;
  static constexpr Duration page_age_min = seconds(7 * 86'400LL);

  struct Start {
    std::string note;           // of the last run; empty if there is none
    std::int64_t openings = 0;  // of the database, before this run
    WallMillis last_event{};    // the newest timestamp in the database
    std::int64_t gaps = 0;      // that the database has made
    bool was_damaged = false;
    std::string fresh_id;  // for a database without a note
    Duration note_interval = seconds(60);
  };
  struct Span {
    Instant from, until;
  };
  InputCoverage(const Start& start, Instant now);

  // A fault that lasts is told again about every second. An empty input stands for all.
  void unheard(std::string_view input, const char* reason, Span span);
  // Something of the site was not back before `at`, so the agent's absence lasted until then.
  void returned(Instant at);
  // All messages have waited during the stop that came before this run.
  void stop_cost_nothing();
  // At most `count` messages are lost; 0 means an unknown number. Without `from`, the loss began in the last run.
  void lost(std::string_view input, const char* reason, std::optional<Instant> from, Instant until, std::int64_t count);
  void stop(Instant now);

  void date(Instant now, WallMillis true_time);
  bool follows_power_cut() const { return follows_power_cut_; }
  // The losses that can be dated. Store them in one transaction with the next note.
  std::vector<Gap> take_gaps();
  // Begins a new page if this one is full. Call it only when the server has the page.
  void turn_page(Instant now);

  const std::string& box() const { return page_.box; }
  // Nothing until it is dated.
  std::optional<fleet::CoveragePage> page(Instant now) const;
  // `takes_events`: their timestamps cannot stand in for a note while the time is unknown.
  bool is_note_due(Instant now, bool takes_events) const;
  std::string note(Instant now);

 private:
  struct Entry {
    fleet::UnheardPeriod period;
    std::int64_t count = 0;  // of a loss
  };
  bool restore(const Start& start);
  WallMillis time_at(Instant at) const { return std::max(run_began_, base_ + (at - base_at_)); }
  Duration pause_after(const fleet::UnheardPeriod& period) const;
  bool goes_on(const fleet::UnheardPeriod& period, Instant now) const;
  fleet::CoveragePage page_at(Instant now) const;
  void add(fleet::UnheardPeriod period);
  void shift_undated(Duration by);

  fleet::CoveragePage page_;  // Its periods all have an end, which moves while they go on.
  std::vector<Entry> losses_;
  const Duration note_interval_;
  const std::int64_t opening_;
  Instant base_at_, noted_at_;
  WallMillis base_{1}, run_began_{1}, absent_from_{1};
  WallMillis dated_until_{};  // Times up to this one are true.
  std::optional<Instant> stopped_at_;
  bool is_dated_ = false, has_news_ = true, follows_power_cut_ = false;
};

}  // namespace edgelog::agent
