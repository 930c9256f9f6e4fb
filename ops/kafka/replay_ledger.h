#pragma once
// What has become of each dead letter, by the requests and answers of replays.h. One thread.
#include "ops/kafka/follower.h"
#include "ops/kafka/replay_records.h"

namespace edgelog::ops {

// The record that a request lists for a dead letter: for a mapping the letter itself, otherwise the rejected record.
struct LetterSubject {
  ReplayReader reader;  // A mapping's has no name here. Its requests go by the site's.
  std::string topic;
  std::int64_t partition = -1, offset = -1;  // -1: the letter is about no single record

  auto operator<=>(const LetterSubject&) const = default;
};
// How dead letters name this reader. Each task of a split query is a reader of its own, with the name QUERY.PARTITION.
ReplayReader as_in_letters(ReplayReader reader);
LetterSubject subject_of_letter(std::string_view letters_topic, const EventView& letter, json::Reader& json);

struct ReplayStanding {
  enum class State : std::uint8_t {
    open,     // No request lists it.
    pending,  // Its reader has not answered yet.
    replayed,
    failed,
    in_doubt,  // A restore has taken a request or its outcome, so the reader may have the record.
  };
  State state = State::open;
  ReplayFailure failure = ReplayFailure::rejected;
};

class ReplayLedger {
 public:
  explicit ReplayLedger(Cluster& cluster) : cluster_(cluster) {}

  // By the cluster's last refresh(). Returns whether another letter may have become replayed, or ceased to be.
  Result<bool> read_on();

  ReplayStanding standing_of(const LetterSubject& subject, std::int64_t letter_ms) const;
  bool is_replayed(std::string_view letters_topic, const EventView& letter);

  const ReplayRequests& requests() const { return requests_; }
  const ReplayAnswers& answers() const { return answers_; }
  // The id of the last request that the reader has finished, or 0.
  std::int64_t mark_of(const ReplayReader& reader) const;

 private:
  struct Listing {
    ReplayReader reader;
    std::int64_t id = 0;
    ReplayPlace place;
  };
  Status read_topics();
  void note_undone_import(const EventView& record);
  void index_requests();
  bool is_undone(const Listing& listing) const;
  ReplayStanding standing_in(const Listing& listing) const;
  bool may_have_lost_request(const ReplayReader& reader, std::int64_t letter_ms) const;

  Cluster& cluster_;
  std::optional<Follower> undone_follower_, workers_follower_;
  ReplayRequests requests_;
  ReplayAnswers answers_;
  std::set<std::int64_t> undone_producers_;
  std::set<std::string> undone_topics_;
  std::map<ReplayReader, std::size_t> indexed_;  // how many requests
  std::map<ReplayReader, std::int64_t> marks_;
  std::map<LetterSubject, Listing> last_listings_;
  bool has_changed_ = false;
  json::Reader json_;
};

// The import that has the events of a mapping's request for one topic. Undoing it opens the request's letters again.
std::string replay_import_id(const std::string& site, std::int64_t request_id, const std::string& topic);

}  // namespace edgelog::ops
