#pragma once
// The records of a question's period. They are read from the log once, and wait in scratch files until the types of
// their fields are known. One thread.
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "streams/ask/question.h"
#include "streams/ask/survey.h"
#include "streams/core/ranges.h"
#include "streams/query/scratch.h"

namespace edgelog::streams {

// Records that an answer leaves out, and the first reason.
struct Skipped {
  std::uint64_t count = 0;
  std::string reason;

  void add(const std::string& why) {
    if (count++ == 0) reason = why;
  }
};

class Period {
 public:
  using Progress = std::function<void(std::int64_t done, std::int64_t total)>;

  // `outline` is the question's query without any fields.
  Period(const Question& question, const Query& outline, const std::string& directory);

  // Reads what is committed now; later records are not waited for. It stops as soon as `suffices` says so, which it
  // asks whenever the number of records has grown severalfold.
  Status read(KafkaReader& reader, const Progress& progress, const std::function<bool()>& suffices);
  // With consumption(), it also gives records from before the period.
  Status replay(const std::function<Status(const Event&)>& take) const;

  std::vector<TopicFields> topics() const;
  // Says which fields each topic has.
  std::string describe_fields() const;
  // One sentence for each field that the SELECT names and cannot read as it may expect.
  std::vector<std::string> notes() const;
  // From the question, or else from the records and the clock.
  Range range() const;
  std::uint64_t records() const { return records_; }
  const Skipped& skipped() const { return skipped_; }
  // Whether some records are results of a query, which later ones may correct.
  bool has_results() const { return has_results_; }
  // Names a topic whose retention may have deleted the beginning of the period; empty if there is none.
  const std::string& shortened_topic() const { return shortened_topic_; }

 private:
  Status take(const KafkaReader& reader, const Record& record);
  Status take_earlier_reading(const Event& event);
  Status store(const Event& event);  // with `reduced_` as its value
  Status make_room();
  Status survey_silent_topics(KafkaReader& reader, const Positions& first, const Positions& ends);

  const Question& question_;
  const Query& outline_;
  std::deque<Survey> surveys_;  // by source
  std::vector<bool> heard_;     // by source: the period has records of it
  Scratch scratch_;
  std::deque<Bucket> events_ = std::deque<Bucket>(1);  // only the last one has chunks in scratch files
  std::string reduced_, shortened_topic_;
  Millis oldest_ = end_of_time, newest_ = no_time;
  const Millis now_;
  std::uint64_t records_ = 0, only_arrived_ = 0;  // the second arrived in the period, and happened outside it
  std::uint64_t uncertain_ = 0;
  Skipped skipped_;
  bool has_results_ = false;
};

}  // namespace edgelog::streams
