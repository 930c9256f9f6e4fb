#pragma once
// Follows edgelog.undone for one query: the undone imports, the replaced meters, and the places of erased records in
// the topics that it reads or writes. A list that does not exist, or that the login may not read, is empty. One thread.
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/rdkafka/follower.h"
#include "ops/kafka/moves.h"
#include "ops/kafka/recomputations.h"
#include "ops/kafka/replacements.h"
#include "streams/kafka/assignment.h"

namespace edgelog::streams {

// For each partition, the offset and timestamp of some records, in ascending order.
using RecordPlaces = std::map<Place, std::vector<std::pair<std::int64_t, Millis>>>;

// An entry is named by its offset in the list.
inline constexpr std::int64_t no_entry = -1;

class ErasedOffsets {
 public:
  void add(std::int64_t offset, Millis timestamp, std::int64_t entry);
  // The entry that has erased the record. A live record lies beyond all places, and costs one comparison.
  std::int64_t entry_of(std::int64_t offset, Millis timestamp) const {
    return offset > last_ ? no_entry : look_up(offset, timestamp);
  }
  bool empty() const { return entries_.empty(); }

 private:
  std::int64_t look_up(std::int64_t offset, Millis timestamp) const;

  std::map<std::pair<std::int64_t, Millis>, std::int64_t> entries_;
  std::int64_t last_ = -1;
};

class UndoneList {
 public:
  // An entry after which results may have to change.
  struct Change {
    enum class Kind : std::uint8_t { erasure, import, replacement };
    std::int64_t entry = 0;
    Kind kind = Kind::erasure;
    std::string topic;
    Range times;  // of an import, of a replacement, or of the rows that a lake has erased
    RecordPlaces places = {};
  };

  UndoneList(const KafkaSettings& kafka, const Query& query) : kafka_(kafka), query_(query) {}

  // `asker` only looks for the list's end. A client that is fetching would answer only after its fetch.
  Status read_on(rd_kafka_t* asker, const std::atomic<bool>& stop);
  // The same, but once a second at most, and an error only postpones it.
  void follow(rd_kafka_t* asker, const std::atomic<bool>& stop);
  std::int64_t position() const { return topic_.position(); }
  // Whether the list has begun again since the last call, so that its entries have other offsets.
  bool take_replaced() { return std::exchange(was_replaced_, false); }
  // Those before position() that were not taken yet.
  std::vector<Change> take_changes();
  // Whether `edgelog replay` may have listed records for this query.
  bool has_replays() const { return has_replays_; }
  // An earlier, shorter retention of the result topic has deleted results before this time.
  Millis results_expired_until() const { return results_expired_until_; }

  // The input topics whose earlier records have stayed in a former cluster.
  const std::map<std::string, ops::MovedTopic>& moves() const { return moves_; }
  // The time before which only a lake has the topic's records for that reason; or no_time.
  Millis moved_in_lake_until(const std::string& topic) const;
  // Whether a query without offsets begins at the end of the log. One that has just moved goes on where it was.
  bool starts_latest() const;

  // The request of `edgelog recompute` for this query, if the list has one.
  struct Recomputation {
    std::int64_t entry = 0;
    ops::RecomputeRequest request;
  };
  const std::optional<Recomputation>& recomputation() const { return recomputation_; }

  // It lasts as long as the list, and follows it.
  const ErasedOffsets& erased_in(const Place& place) { return erased_[place]; }
  bool hides(const KafkaReader& reader, const Record& record) const {
    return entry_that_hides(reader, record) != no_entry;
  }
  std::int64_t entry_that_hides(const KafkaReader& reader, const Record& record) const;
  // The entry that has undone the import.
  std::int64_t entry_of_import(std::string_view id);
  // The meter's replacements, as the entries before `entry` give them.
  std::span<const meter::Replacement> replacements_before(std::int64_t entry, const ops::Meter& meter) const;

 private:
  static constexpr const char* name = "edgelog.undone";

  Status read_if_grown(rd_kafka_t* asker, const std::atomic<bool>& stop);
  void take(const Record& record);
  void take_replacements(const Record& record, const ops::ListedReplacements& listed);
  void take_recomputation(const Record& record);
  void take_expiry_mark(const Record& record);
  void take_move(const Record& record);
  bool concerns(const std::string& topic) const;

  const KafkaSettings& kafka_;
  const Query& query_;
  rdkafka::Follower topic_{name, stall_max, [this] { was_replaced_ = true; }};
  bool was_replaced_ = false, exists_ = false, has_replays_ = false;
  std::optional<Recomputation> recomputation_;
  Millis results_expired_until_ = no_time;
  std::map<std::string, ops::MovedTopic> moves_;
  Instant next_read_{};
  std::map<Place, ErasedOffsets> erased_;
  std::map<std::uint32_t, std::int64_t> imports_;  // by the bits of a producer id that stem from the import's id
  std::map<std::string, std::map<std::int64_t, ops::ListedReplacements>> replacements_;  // by key and entry
  std::vector<Change> changes_;
  std::string last_id_;
  std::uint32_t last_bits_ = 0;
};

// Visits those of the records that the log still has, and returns the places of the others. It blocks.
Result<RecordPlaces> fetch_places(const Assignment& task, RecordPlaces places,
                                  const std::function<Status(const Place&, const Event&)>& take,
                                  const std::atomic<bool>& stop);

}  // namespace edgelog::streams
