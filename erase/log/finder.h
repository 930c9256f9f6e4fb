#pragma once
// Finds the records that requests to erase name, by the lake's own rules, and gives their places. A dead letter counts
// as the event that it holds, and a message that a mapping has refused as one of each topic that its device writes.
// One thread.
//
//   Finder finder(topic, erasures);
//   TRY(finder.search_log(cluster, ranges));
//   TRY(list_erased_places(cluster, topic, finder.found().shown));
#include "erase/log/letters.h"
#include "erase/match/eraser.h"
#include "lake/reader/lost_ranges.h"
#include "lake/rows/row_maker.h"
#include "ops/kafka/places.h"
#include "ops/kafka/reader.h"

namespace edgelog::ops::erasing {

struct Found {
  ErasedPlaces shown = {};             // of the named records that readers do not hide yet
  std::int64_t named = 0;              // with those that they hide
  std::int64_t loose = 0;              // They have the value in another place, and stay.
  std::int64_t searched = 0;           // records or rows
  std::set<std::string> fields = {};   // that any of them has, in lower case
  std::vector<std::string> keys = {};  // of the first few in `shown`
  ErasedPlaces shown_lost = {};        // as `shown`, of the rows that a restore has taken from the log
  std::set<std::string> hashes = {};   // as Eraser::met_hashes()
  LetterIds letters = {};              // of which a replay has made named events
  // Refused messages that readers show:
  std::int64_t foreign = 0;   // They meet the conditions and stay, since their device writes no topic of a request.
  ErasedPlaces undated = {};  // They are in `shown`, and may state a time that could not be read.
};

bool may_name_records_of(const std::string& topic, const lake::Request& request);
// Those that may.
std::vector<lake::Request> requests_for(const std::string& topic, const std::vector<lake::Request>& all);
// A request covers what arrived before it. It also covers the offsets below its ends, whose clock may have been wrong,
// where the log still has its last record.
Result<std::vector<lake::Erasure>> with_reach_in_log(Cluster& cluster, const std::string& topic,
                                                     const std::vector<lake::Request>& requests);
// Each partition up to its high watermark, since an open transaction may hold back events from before a request.
Result<std::vector<Range>> whole_log(Cluster& cluster, const std::string& topic);

class Finder {
 public:
  Finder(const ClusterOptions& login, std::string topic, const std::vector<lake::Erasure>& erasures);
  // For a log without a running broker. The caller adds the records, and has them judged from time to time.
  // It cannot tell whose a refused message is, and leaves those to `edgelog watch`.
  Finder(TakenBack taken_back, std::string topic, const std::vector<lake::Erasure>& erasures);
  void add(const lake::Erasure& erasure);
  void add(const EventView& record);
  Status judge_waiting();

  // Moves each range's start behind what it has searched. It stops early if `goes_on` returns false.
  Status search_log(Cluster& cluster, std::vector<Range>& ranges, const std::function<bool()>& goes_on);
  // Searches the topic's table through its catalog, for the late rows that requests of 0.9 have left there.
  Status search_late_rows(Cluster& cluster);
  const Found& found() const { return found_; }
  Found take_found() { return std::exchange(found_, {}); }

 private:
  struct Candidate {
    RecordPlace place;
    bool is_message = false, is_undated = false, is_lost = false;
  };
  // The records that came from one topic, and wait to be judged.
  struct Origin {
    lake::Schema schema;
    lake::Rows rows = {};
    std::vector<Candidate> candidates = {};
  };
  static std::vector<Candidate> candidates_in(const lake::Rows& rows, AllLostRows lost, std::int64_t stored_ms);
  Origin& origin_named(const std::string& topic);
  bool is_for(const std::string& origin, const lake::Request& request) const;
  lake::Eraser& eraser_for(const std::string& origin);
  Status judge(lake::Eraser& eraser, const lake::Columns& columns, const lake::Rows& rows,
               const std::vector<Candidate>& candidates);
  Result<std::set<std::size_t>> covered_rows(const lake::Eraser& eraser, const lake::Columns& columns,
                                             const lake::Rows& rows, const std::vector<Candidate>& candidates);
  Result<bool> is_hidden(const Candidate& candidate) const;
  void note_shown(const Candidate& candidate, std::string key);

  const std::string topic_;
  std::vector<lake::Erasure> erasures_;
  std::set<std::string> topics_with_requests_;
  std::map<std::string, lake::Eraser> erasers_;  // by origin
  const TakenBack taken_back_;
  std::map<std::string, Origin> origins_;
  std::optional<TopicDevices> devices_;  // only with a running broker
  lake::RowMaker maker_;
  json::Reader json_;
  Found found_;
};

}  // namespace edgelog::ops::erasing
