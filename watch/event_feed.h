#pragma once
// Reads all topics of events, and keeps its place in records that its owner stores. One thread.
#include <set>

#include "ops/devices/tracker.h"
#include "ops/kafka/polled_topics.h"
#include "ops/kafka/reader.h"

namespace edgelog::ops::watch {

class EventFeed {
 public:
  // The offsets [from, to).
  struct Span {
    std::int64_t from = 0, to = 0;

    bool contains(std::int64_t offset) const { return offset >= from && offset < to; }
    bool operator==(const Span&) const = default;
  };
  struct Place {
    std::string id;                          // of the topic
    std::vector<std::int64_t> next;          // by partition; unknown until a search has found where to begin
    std::vector<std::int64_t> old = {};      // where each ended when the feed first saw it, until that has been read
    std::map<std::size_t, Span> ahead = {};  // by partition: what was read while `next` waited for the bucket

    bool operator==(const Place&) const = default;
  };
  using Places = std::map<std::string, Place>;  // by topic

  // The part of one partition that is to be read.
  struct Lane {
    const std::string* topic;
    Place* place;
    Range range;
    std::int64_t* next;  // in the place
    // These were visited while earlier events waited for the bucket. They come again, since they may end what those
    // began.
    Span seen = {};

    // The events before this offset were in the log before the feed knew the topic.
    std::int64_t old_end() const;
  };
  using Visitor = std::function<Reader::Visit(const Lane&)>;

  struct Options {
    Reader::Isolation isolation;
    Duration time_max;  // of one read()
    // Whether an error of a topic is to be returned. Otherwise that topic is left alone for a minute.
    std::function<bool(const std::string& topic, const Error&)> matters;
    bool urgent = false;        // It never waits for a bucket, and reads the later events meanwhile.
    bool dead_letters = false;  // It reads those of the sites too.
  };
  EventFeed(Cluster& cluster, Options options);

  // Takes its places from the records that save() wrote, and ignores others.
  void load(const EventView& record);
  const Places& places() const { return places_; }
  // Writes those that differ from what the log has.
  void save(const Places& places, const Tracker::Write& write);

  // Refreshes the cluster, which is how the feed learns of new topics and leaders.
  Status refresh();
  // Notes where the topics of events end now.
  void find_ends();
  // Reads no further than those ends. True: it has reached them. After an error, all else has still been read.
  Result<bool> read(const Visitor& visitor);
  bool has_read_old_events(const std::string& topic) const;

 private:
  // A partition whose next events are only in the bucket.
  struct Wait {
    Instant since;
    std::int64_t first = 0;       // where the place stood then
    std::int64_t bucket_end = 0;  // where the leader's disk begins
  };
  using Waits = std::map<std::pair<std::string, std::size_t>, Wait>;

  bool has_place(const Topic& topic) const;
  bool is_finished(const Topic& topic) const;
  std::vector<Topic> unfinished_topics();
  void forget_missing_topics();
  Status find_place(const Topic& topic);
  void add_place(const Topic& topic);
  Status find_beginnings(std::vector<Topic> topics);
  void note_wait(const std::string& topic, std::size_t index, std::int64_t bucket_end);
  void add_lanes(const std::string& topic, Place& place, const Partition& partition, std::vector<Lane>& lanes);
  Status read_lane(Lane& lane, const Visitor& visitor);

  Cluster& cluster_;
  const Options options_;
  PolledTopics topics_;
  std::set<std::string> unfinished_;  // topics that read() has to look at
  Reader reader_{cluster_, options_.isolation};
  json::Reader json_;
  Places places_, saved_;
  std::map<std::string, Instant> refused_;  // topics that are left alone until then
  Waits waits_;
  bool has_read_all_ = false;
};

}  // namespace edgelog::ops::watch
