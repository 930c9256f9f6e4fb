#pragma once
// What a question learns from some batches of one partition, or some rows of the lake. Each portion is worked out by a
// thread of its own.
#include <map>
#include <string>

#include "ops/kafka/reader.h"
#include "streams/ask/event_store.h"
#include "streams/ask/partials.h"
#include "streams/ask/question.h"
#include "streams/ask/scope.h"
#include "streams/ask/survey.h"

namespace edgelog::streams {

// Records that an answer leaves out, and the first reason.
struct Skipped {
  std::uint64_t count = 0;
  std::string reason;

  void add(const std::string& why) {
    if (count++ == 0) reason = why;
  }
  void merge(const Skipped& later) {
    if (count == 0) reason = later.reason;
    count += later.count;
  }
};

struct PeriodCounts {
  std::uint64_t records = 0, uncertain = 0;
  std::uint64_t only_arrived = 0;  // They arrived in the period, and happened outside it.
  Millis oldest = end_of_time, newest = no_time;
  Skipped skipped;
  bool has_results = false;

  void merge(const PeriodCounts& later);
};

// The event that a running query would make of this record.
Event asked_event(const Query& query, std::size_t source, const ops::EventView& view);

Origin origin_of(const ops::EventView& view);

// For each key with a number, the time of its first one.
struct FirstReadings {
  std::map<std::string, Millis, std::less<>> by_key;

  void add(std::string_view key, Millis time);
};

class Portion {
 public:
  Portion(const Question& question, const Query& outline, std::size_t source, const Scope& scope,
          const Shortcut& shortcut)
      : survey(question.sql),
        partials(shortcut),
        outline_(outline),
        source_(source),
        scope_(scope),
        shortcut_(shortcut),
        asked_(asked_times(question)) {}
  // Stores a record of the log in `events`, if the question reads it.
  void take(const ops::EventView& view);

  // Surveys and counts an event. Returns the JSON to store for it, which is valid until the next call, or nothing if
  // the question does not read it, or the shortcut has dealt with it.
  std::optional<std::string_view> admit(const Event& event, Origin origin);

  const Query& outline() const { return outline_; }
  std::size_t source() const { return source_; }
  const Scope& scope() const { return scope_; }
  const Shortcut& shortcut() const { return shortcut_; }

  Survey survey;
  PeriodCounts counts;
  FirstReadings first_readings;  // only if consumption() may have to look further back
  EventBins events;
  EventRuns runs;
  Partials partials;
  bool heard = false;        // It has a record in the period.
  bool is_mirror = false;    // A source connector wrote its first record.
  bool voids_scope = false;  // A record that it left out keeps a field of Scope::columns.
  bool voids_shortcut = false;

 private:
  bool is_of_named_site(const Event& event);
  // It counts the events that only arrived in the period.
  bool admits_time(const Event& event);
  void count(const Event& event);
  Status reduce(const Event& event, Origin origin);
  // For the event that the survey has just taken. False: it has to be stored.
  bool take_shortcut(const Event& event);

  const Query& outline_;
  const std::size_t source_;
  const Scope& scope_;
  const Shortcut& shortcut_;
  const Range asked_;
  std::vector<double> values_;  // of Shortcut::numbers
  std::string reduced_;
  bool has_taken_ = false;
};

}  // namespace edgelog::streams
