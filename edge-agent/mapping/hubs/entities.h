#pragma once
// What a mapping with [entities] makes of Home Assistant's two languages, MQTT discovery and MQTT Statestream. Reading
// a message changes nothing until commit(), so one that finds no room can come again. One thread.
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "edge-agent/mapping/hubs/statestream.h"
#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

class Entities {
 public:
  Entities() = default;
  Entities(const Entities&) = delete;
  Entities& operator=(const Entities&) = delete;

  bool concerns(const Mapping& mapping, std::string_view topic) const;
  // Whether a state on this topic may be stored.
  bool is_state(const Mapping& mapping, std::string_view topic) const;

  // These four replace step(). `old`: a snapshot that is no news.
  void read(const Mapping& mapping, std::string_view topic, std::string_view payload, bool old);
  void complete(const Mapping& mapping, Instant now);  // as in Statestream
  void expire(const Mapping& mapping, Instant now);    // as in AnnouncedEntities
  void discard() { step_ = {}; }
  const EntityStep& step() const { return step_; }
  // Returns the entries for the input's notes.
  std::string commit();
  void restore(const InputNotes& notes);

  AnnouncedEntities& announced() { return announced_; }
  const AnnouncedEntities& announced() const { return announced_; }
  bool has_device(std::string_view device) const { return announced_.has_device(device) || stream_.has_device(device); }
  // The entities that are not stored, each with the reason. Beyond a limit, a last line counts the others.
  std::vector<std::string> unread() const;
  std::size_t unread_count() const;
  void visit(const EntityVisitor& visitor) const;

 private:
  void apply(std::string_view key, std::string_view value);
  void note_fault(std::string name, std::string_view fault);

  AnnouncedEntities announced_;
  Statestream stream_{announced_};
  EntityStep step_;
  std::map<std::string, std::string_view> faults_;
  std::set<std::uint64_t> further_faults_;  // digests of their names
};

}  // namespace edgelog::agent
