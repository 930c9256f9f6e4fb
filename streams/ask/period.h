#pragma once
// The records of a question's period. They are read from the lake and the log once. Those that no shortcut folds or
// drops wait in scratch files until the types of their fields are known. One thread, which has others unpack them.
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "lake/reader/history.h"
#include "streams/ask/portion.h"
#include "streams/core/ranges.h"

namespace edgelog::streams {

class Period {
 public:
  // `outline` is the question's query without any fields. `scopes` and `shortcuts` have one for each source.
  Period(const Question& question, const Query& outline, const std::vector<Scope>& scopes,
         const std::vector<Shortcut>& shortcuts, ops::Prefer prefer, const std::string& directory);

  // Reads what is committed now; later records are not waited for. It stops as soon as `suffices` says so, which it
  // asks whenever the number of records has grown severalfold.
  Status read(ops::Cluster& cluster, const std::function<bool()>& suffices);
  // For a name in lower case that no record of the scopes has. If another record has such a field, it becomes a column
  // of NULLs. False if none has.
  Result<bool> find_field(ops::Cluster& cluster, const std::string& name);
  // See Survey::keep_words_of().
  void keep_words_of(const std::set<std::string>& names);

  // False if the SELECT reads only lookup tables.
  bool has_input() const { return outline_.sources.front().topic != no_input_topic; }
  const Question& question() const { return question_; }
  const Scope& scope(std::size_t source) const { return inputs_[source].scope; }
  const Survey& survey(std::size_t source) const { return inputs_[source].survey; }
  // The names of the typed values in a row of the lake.
  const std::vector<std::string>& typed_fields(std::size_t source) const { return inputs_[source].typed_fields; }
  // With consumption(), it also has records from before the period.
  const EventStore& events() const { return events_; }
  const Shortcut& shortcut(std::size_t source) const { return inputs_[source].shortcut; }
  // Empty unless the scan folds this source.
  const PartialStore& partials(std::size_t source) const { return inputs_[source].partials; }
  // The windows that have an event of the period.
  Result<std::set<Millis>> windows_heard() const;

  std::vector<TopicFields> topics() const;
  // Says which columns each topic has.
  std::string describe_fields() const;
  // One sentence for each field that the SELECT names and cannot read as it may expect.
  std::vector<std::string> notes() const;
  // From the question, or else from the records and the clock.
  Range range() const;
  // Whether it leaves out records because of the WHERE.
  bool is_narrow() const;
  // Whether the records have shown that a scope's devices or times do not hold; see Scope::columns.
  bool has_void_scope() const;
  bool has_shortcut() const;
  // Whether the records have contradicted what a shortcut assumes. read() has then stopped early.
  bool has_void_shortcut() const;
  // Whether its partial rows may be so many that they need more room than their events.
  bool folds_poorly() const;
  std::uint64_t records() const { return counts_.records; }
  const Skipped& skipped() const { return counts_.skipped; }
  // Whether some records are results of a query, which later ones may correct.
  bool has_results() const { return counts_.has_results; }
  // After read(), which refuses a period that lacks events: fails if the SELECT does not mean what its author must
  // have meant. The error says how to go on.
  Status check_answerable() const;
  // Whether read() has failed on the preferred side, at events that the other one may have too.
  bool may_read_other_side() const { return may_read_other_side_; }

 private:
  struct Input {
    Input(const Query& outline, Scope its_scope, Shortcut its_shortcut, const std::string& directory)
        : survey(outline.sql),
          scope(std::move(its_scope)),
          shortcut(std::move(its_shortcut)),
          partials(shortcut, outline, directory) {}

    Survey survey;
    const Scope scope;
    const Shortcut shortcut;
    PartialStore partials;
    std::vector<ops::Range> whole;
    std::vector<std::string> typed_fields;
    Names lake_fields;
    std::string missing_readings;  // why the lake has not given those before the period
    ops::MissingPeriods missing;   // within the period
    FirstReadings first_readings;
    bool heard = false;               // The period has records of it.
    bool has_overruled_site = false;  // Only a field `site` has the site that the SELECT asks for.
    bool is_void = false, has_results = false;
    bool holds_rows = false;  // A source mirrors a table into it, or it is compacted and the SELECT joins it.

    // Takes those that meet the period, and notes those that only consumption() misses.
    void note_missing(const ops::MissingPeriods& periods);
  };
  struct Pass;

  bool is_narrow(std::size_t source) const;
  static std::int64_t offsets_in(const std::vector<ops::Range>& ranges);
  Status plan(ops::Cluster& cluster, std::size_t source);
  Status read_source(ops::Cluster& cluster, std::size_t source, const std::function<bool()>& suffices);
  Status read_around(ops::Cluster& cluster, std::size_t source, const std::function<bool()>& suffices);
  std::optional<Scope> earlier_scope(std::size_t source) const;
  Status read_scope(ops::Cluster& cluster, std::size_t source, const Scope& scope,
                    const std::function<bool()>& suffices);
  Status read_log(ops::Cluster& cluster, Pass& pass);
  Result<std::unique_ptr<Portion>> unpack_portion(const Pass& pass, Bytes batches, const ops::Range& range) const;
  Status merge(Pass& pass, Portion& portion);
  Status note_overtaken(const Pass& pass);
  // These are in period_doubts.cc.
  bool joins() const { return outline_.sources.size() + outline_.tables.size() > 1; }
  bool reads_rows_as_events(std::size_t source) const;
  std::vector<std::string> notes_of(std::size_t source) const;
  // These are in period_lake.cc.
  Result<ops::History> open_history(ops::Cluster& cluster, std::size_t source, const Scope& scope) const;
  Status learn_from_history(Pass& pass);
  Status read_lake(Pass& pass);
  Status read_results(ops::Cluster& cluster, Pass& pass);
  Status read_result_rows(Pass& pass, const ops::Range& range);
  // These are in unread_fields.cc.
  Status visit_ranges(ops::Cluster& cluster, std::size_t source, std::vector<ops::Range> ranges,
                      const ops::Reader::Visit& visit) const;
  std::vector<ops::Range> newest_ranges(std::size_t source) const;
  Status survey_silent_topic(ops::Cluster& cluster, std::size_t source);
  Result<bool> find_overruled_site(ops::Cluster& cluster, std::size_t source);
  Result<bool> find_field_of(ops::Cluster& cluster, std::size_t source, const std::string& name);

  const Question& question_;
  const Query& outline_;
  const ops::Prefer prefer_;
  std::deque<Input> inputs_;  // by source
  EventStore events_;
  PeriodCounts counts_;
  bool may_read_other_side_ = false, voids_shortcut_ = false;
};

}  // namespace edgelog::streams
