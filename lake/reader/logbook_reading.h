#pragma once
// Fills a logbook from the log and the lake, in steps. The order of its lines and the length of an opening depend on
// all events, so unlike other searches it cannot live in a cursor: the console keeps it between two requests.
#include <deque>
#include <set>

#include "lake/reader/look_back.h"
#include "ops/devices/device_list.h"
#include "ops/devices/logbook.h"

namespace edgelog::ops {

// One thread at a time.
class LogbookReading {
 public:
  static constexpr std::size_t bytes_max = 64 << 20;
  // How far before the period it searches for the moment at which a door opened.
  static constexpr std::int64_t look_back_ms = 7 * 86'400'000LL;

  struct Subject {
    std::string site;
    std::string door;  // Empty means all doors of the site.
    std::int64_t from_ms = 0, to_ms = INT64_MAX;
    std::vector<std::string> inner_sites = {};  // whose keys begin like those of this site
  };

  explicit LogbookReading(Subject subject) : subject_(std::move(subject)), book_(subject_.from_ms, subject_.to_ms) {}

  // Finds the doors among these devices, which have their readings, and what to read of the `readable` topics.
  Status plan(Cluster& cluster, std::span<const DeviceRow> devices, const std::vector<Topic>& readable);
  // Reads the newest events first. After an error it can be called again, and no event is lost or repeated.
  Status read_until(Cluster& cluster, Instant deadline);
  bool finished() const { return parts_.empty(); }

  Logbook& book() { return book_; }
  const std::set<std::string>& topics() const { return topics_; }
  // Returns whether a door sends to a topic that is not readable.
  bool lacks_rights() const { return lacks_rights_; }
  // Of each topic that a lake keeps, the time before which it may lack events.
  const std::map<std::string, std::int64_t>& in_lake_since() const { return in_lake_since_; }
  // What the lake could not give.
  const MissingPeriods& missing() const { return missing_; }

 private:
  struct Part {
    enum class Kind : std::uint8_t { period, before_period, only_in_lake };
    Part(Kind its_kind, std::string its_topic, std::vector<Range> in_log);

    Kind kind;
    std::string topic;
    std::vector<Range> ranges;
    LookBack look_back;  // Each request opens a copy, with its own rights.
  };
  void learn_device(const DeviceRow& device);
  void learn_state(Logbook::Door& door, const Reading& latest, bool open);
  Status plan_topic(Cluster& cluster, const std::string& topic);
  Status note_lakes(Cluster& cluster);
  Status open_part(Cluster& cluster, Part& part, Search& search, LookBack& look_back);
  // False if it has paused.
  Result<bool> read_part(Cluster& cluster, Part& part, Instant deadline);
  void add(const Event& event, const std::string& topic);

  const Subject subject_;
  Logbook book_;
  std::map<std::string, std::string> device_of_key_;
  std::set<std::string> topics_;
  std::deque<Part> parts_;
  std::map<std::string, std::int64_t> in_lake_since_;
  MissingPeriods missing_;
  bool lacks_rights_ = false;
  json::Reader json_;
  std::vector<json::Field> fields_;
};

}  // namespace edgelog::ops
