#pragma once
// Reads all topics of events, and keeps its place in records that its owner stores. One thread.
#include "cli/devices/tracker.h"
#include "cli/kafka/reader.h"

namespace edgelog::cli {

class EventFeed {
 public:
  struct Place {
    std::string id;                      // of the topic
    std::vector<std::int64_t> next;      // by partition
    std::vector<std::int64_t> old = {};  // where each ended when the feed first saw it, until that has been read

    bool operator==(const Place&) const = default;
  };
  using Places = std::map<std::string, Place>;  // by topic

  // The part of one partition that is to be read.
  struct Lane {
    const std::string* topic;
    Place* place;
    Range range;

    // The events before this offset were in the log before the feed knew the topic.
    std::int64_t old_end() const;
  };
  using Visitor = std::function<Reader::Visit(const Lane&)>;

  struct Options {
    Reader::Isolation isolation;
    Duration time_max;  // of one read()
    // Whether an error of a topic is to be returned. Otherwise that topic is left alone for a minute.
    std::function<bool(const std::string& topic, const Error&)> matters;
  };
  EventFeed(Cluster& cluster, Options options) : cluster_(cluster), options_(std::move(options)) {}

  // Takes its places from the records that save() wrote, and ignores others.
  void load(const EventView& record);
  const Places& places() const { return places_; }
  // Writes those that differ from what the log has.
  void save(const Places& places, const Tracker::Write& write);

  // True: it has reached the ends that the topics had when it began. After an error, all else has still been read.
  Result<bool> read(const Visitor& visitor);
  bool has_read_old_events(const std::string& topic) const;

 private:
  Status add_place(const Topic& topic);
  Status add_lanes(const Topic& topic, std::vector<Lane>& lanes);

  Cluster& cluster_;
  const Options options_;
  Reader reader_{cluster_, options_.isolation};
  json::Reader json_;
  Places places_, saved_;
  std::map<std::string, Instant> refused_;  // topics that are left alone until then
  bool has_read_all_ = false;
};

}  // namespace edgelog::cli
