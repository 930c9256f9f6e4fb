#pragma once
// How `edgelog replay` asks one query or sink to process records again, and how that reader answers. The records stay
// where they are, so no other reader sees them twice. Requests stand in edgelog.undone, which every reader may read,
// and answers in edgelog.workers, which every worker may write. Both hold only names of jobs, places and fixed words.
//
// A reader stores one number, its *mark*, atomically with its output: the id of the last request that it has finished.
//
//   request = list.next(reader, mark)        in its loop; it asks the broker every two seconds at most
//   outcome = list.fetch(request, visit)     process each record as a late event; add to the outcome what fails
//   list.report(request, outcome)            before the commit; a later attempt replaces the report
//   commit the output, and request.id as the mark
//
// The following next() confirms the mark, also after a kill, and only then do the records count as replayed. The
// command lists a place again only after a confirmed failure, even if it runs twice at once. So a reader that follows
// these steps applies each record once. Further rules for a reader:
//
// - A stored position without a mark has the mark 0. A reader without any position begins with newest(), because the
//   requests were for its predecessor.
// - It skips a place that it has yet to read in the ordinary way, or whose effect it has already. That is no failure.
// - A record that it rejects again is a failure. It writes a dead letter as usual, where the command finds the reason.
// - What a replayed record causes carries edgelog.again, so it raises no alarm and sends no command.
// - Ids are times, not offsets. A mark therefore stays valid after a restore, and in another cluster.
#include <map>
#include <memory>

#include "ops/kafka/places.h"
#include "ops/kafka/reader.h"

namespace edgelog::ops {

inline constexpr std::string_view replay_prefix = "replay/";  // of the keys in both topics
inline constexpr std::size_t replay_places_max = 1000;        // in one request

using ReplayPlace = ErasedPlace;

struct ReplayReader {
  enum class Kind : std::uint8_t { query, sink, mapping };  // `edgelog replay` itself is the reader for mappings.
  Kind kind = Kind::query;
  std::string name;  // as in its dead letters

  auto operator<=>(const ReplayReader&) const = default;
};
std::string_view name_of(ReplayReader::Kind kind);

struct ReplayRequest {
  ReplayReader reader;
  std::int64_t id = 0;  // about when it was made, in milliseconds; it ascends for each reader
  std::string topic;
  std::set<ReplayPlace> places;
};

enum class ReplayFailure : std::uint8_t {
  missing,      // The log no longer shows the record: it has expired, or was compacted or erased.
  rejected,     // The reader has rejected it again.
  too_late,     // The results that it belongs to can no longer be corrected.
  unsupported,  // This reader cannot take a record out of order, such as a query with previous().
  not_read,     // The reader no longer reads the topic.
  ignored,      // A mapping has made no event of it. It counts as replayed, but another mapping may take it.
};

struct ReplayOutcome {
  std::map<ReplayPlace, ReplayFailure> failures;  // All other places of the request are replayed.
  std::int64_t muted_alarms = 0;                  // results that would have raised an alarm
};

// A reader's side. It has a connection of its own, and several readers of one login may share it. Any thread.
// After an error, call it again later: a list that cannot be read need not stop the reader's ordinary work.
class ReplayList {
 public:
  static constexpr Duration age_max = seconds(2);

  explicit ReplayList(ClusterOptions login);
  ~ReplayList();
  ReplayList(const ReplayList&) = delete;
  ReplayList& operator=(const ReplayList&) = delete;

  // The first request after the mark, if any. The mark must be committed, since this call confirms it.
  Result<std::optional<ReplayRequest>> next(const ReplayReader& reader, std::int64_t mark);
  // The id of the reader's last request, or 0.
  Result<std::int64_t> newest(const ReplayReader& reader);

  // Visits the request's records in the order of their places, and returns the others as `missing`. It passes over
  // erased events and undone imports. An error of `visit` ends it. A reader may also fetch the records by itself.
  using Visit = std::function<Status(const ReplayPlace&, const EventView&)>;
  Result<ReplayOutcome> fetch(const ReplayRequest& request, const Visit& visit) const;
  Status report(const ReplayRequest& request, const ReplayOutcome& outcome);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace edgelog::ops
