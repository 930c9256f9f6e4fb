#pragma once
// The records of a question's period. They are read from the log once, and wait in scratch files until the types of
// their fields are known. One thread, which has others unpack them.
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "ops/kafka/reader.h"
#include "streams/ask/portion.h"
#include "streams/core/ranges.h"

namespace edgelog::streams {

class Period {
 public:
  // `outline` is the question's query without any fields. `named` has the sites to read of each source.
  Period(const Question& question, const Query& outline, const std::vector<NamedSites>& named,
         const std::string& directory);

  // Reads what is committed now; later records are not waited for. It stops as soon as `suffices` says so, which it
  // asks whenever the number of records has grown severalfold.
  Status read(ops::Cluster& cluster, const std::function<bool()>& suffices);
  // With consumption(), it also has records from before the period.
  const EventStore& events() const { return events_; }

  std::vector<TopicFields> topics() const;
  // Says which fields each topic has.
  std::string describe_fields() const;
  // One sentence for each field that the SELECT names and cannot read as it may expect.
  std::vector<std::string> notes() const;
  // From the question, or else from the records and the clock.
  Range range() const;
  // Whether it leaves out the records of some sites.
  bool is_narrow() const {
    return std::ranges::any_of(inputs_, [](const Input& input) { return !input.named.names.empty(); });
  }
  // Whether it stopped early, and the types that it then learned from the other sites have made that a mistake.
  bool stopped_too_soon() const { return stopped_too_soon_; }
  std::uint64_t records() const { return counts_.records; }
  const Skipped& skipped() const { return counts_.skipped; }
  // Whether some records are results of a query, which later ones may correct.
  bool has_results() const { return counts_.has_results; }
  // Names a topic whose retention may have deleted the beginning of the period; empty if there is none.
  const std::string& shortened_topic() const { return shortened_topic_; }

 private:
  struct Input {
    Input(std::string_view sql, NamedSites its_sites) : survey(sql), named(std::move(its_sites)) {}

    Survey survey;
    const NamedSites named;
    std::vector<ops::Range> whole, unread;
    std::vector<ops::Range> passed, thinned;  // what was read, and the parts of that in which batches were left out
    bool heard = false;                       // The period has records of it.
  };

  Status plan(ops::Cluster& cluster, std::size_t source);
  Status read_source(ops::Cluster& cluster, std::size_t source, const std::function<bool()>& goes_on);
  Result<std::unique_ptr<Portion>> unpack_portion(std::size_t source, Bytes batches, const ops::Range& range) const;
  std::int64_t unread_offsets() const;
  // These are in unread_fields.cc.
  Status survey_other_sites(ops::Cluster& cluster, std::size_t source);
  Status survey_range(ops::Cluster& cluster, std::size_t source, ops::Range range, Survey& survey);
  Status survey_silent_topic(ops::Cluster& cluster, std::size_t source);

  const Question& question_;
  const Query& outline_;
  std::deque<Input> inputs_;  // by source
  EventStore events_;
  PeriodCounts counts_;
  std::string shortened_topic_;
  bool stopped_too_soon_ = false;
};

}  // namespace edgelog::streams
