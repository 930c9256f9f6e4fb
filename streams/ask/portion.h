#pragma once
// What a question learns from some batches of one partition. Each portion is worked out by a thread of its own.
#include <string>

#include "ops/kafka/reader.h"
#include "streams/ask/event_store.h"
#include "streams/ask/named_sites.h"
#include "streams/ask/question.h"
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

// Whether its fields count for the columns and their types, whichever site it has.
bool shapes_columns(const Question& question, const Query& outline, const Event& event);
bool is_in_period(const Question& question, Millis time);

class Portion {
 public:
  Portion(const Question& question, const Query& outline, std::size_t source, const NamedSites& named)
      : survey(question.sql), question_(question), outline_(outline), source_(source), named_(named) {}
  void take(const ops::EventView& view);

  Survey survey;
  PeriodCounts counts;
  EventBins events;
  bool heard = false;  // Some site has a record in the period.

 private:
  Status reduce(const Event& event);

  const Question& question_;
  const Query& outline_;
  const std::size_t source_;
  const NamedSites& named_;
  std::string reduced_;
};

}  // namespace edgelog::streams
