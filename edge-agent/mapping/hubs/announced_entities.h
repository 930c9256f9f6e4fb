#pragma once
// The entities that discovery messages have announced to an input, and what the messages on their topics mean. All that
// it knows comes from the input's notes, since a server sends the states that waited before any announcement. One
// thread.
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "edge-agent/mapping/hubs/announced_devices.h"
#include "edge-agent/mapping/hubs/entity_model.h"
#include "edge-agent/mapping/hubs/value_template.h"
#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

// An entity that makes events, with its keys but without a state.
struct ListedEntity {
  std::string_view domain;
  const Attributes& attributes;
  EntityEvent named;
};
using EntityVisitor = std::function<void(const ListedEntity&)>;

class AnnouncedEntities {
 public:
  static constexpr std::size_t entities_max = 10'000, bytes_max = 8 << 20;
  using Topics = std::set<std::string, std::less<>>;
  using IsTaken = std::function<bool(std::string_view topic)>;

  void use(const Mapping& mapping);
  const EntitiesRule& rule() const { return rule_; }
  // Says which topics another input stores. Call it again whenever its answers may have changed.
  void leave_to_others(IsTaken is_taken);

  // `path`: as in read_announcement(). An empty payload removes its entities. Returns what is wrong with it.
  std::string_view announce(std::string_view path, std::string_view payload, EntityStep& step) const;
  // `old`: a snapshot that is no news.
  void read(std::string_view topic, std::string_view payload, bool old, EntityStep& step);
  // An entity becomes `unavailable` once it has sent no state for its `expire_after`. A start of the agent begins that
  // time again.
  void expire(Instant now, EntityStep& step);
  void apply(std::string_view key, std::string_view value);

  bool names(std::string_view topic) const { return by_topic_.contains(topic) || !filters_for(topic).empty(); }
  bool follows(std::string_view topic) const;
  Topics topics() const;                              // that are named, and can be subscribed to
  std::uint64_t version() const { return version_; }  // changes with those that it follows
  bool has_device(std::string_view device) const;
  // Whether an entity of this id or name needs no copy from Statestream. With `heard`, its state must have come once.
  bool covers(std::string_view id_or_name, bool heard) const;
  // Entities that are not stored, each with the reason.
  std::vector<std::string> unread() const;
  void visit(const EntityVisitor& visitor) const;

 private:
  static constexpr char former_key_note = 'F';
  // What a payload says of an entity. `unknown` is stored, but is no reading.
  enum class Said : std::uint8_t { nothing, unknown, state };

  struct Known {
    Attributes attributes, availability;
    ValueTemplate form = {};
    std::string_view fault = {};  // static text
    Duration expire_after{0};     // 0: never
    AnnouncedDevices::Identifiers identifiers = {};
    std::string node = {};               // the node id of its announcement, if that has one
    mutable bool has_had_state = false;  // since the start; it gets a note only once a payload lacks the state

    std::string_view topic() const { return attributes.get("topic"); }
    std::string key() const {
      return std::string(attributes.get("device")).append("/").append(attributes.get("sensor"));
    }
    std::string full_key() const { return std::string(attributes.get("domain")).append("/").append(key()); }
    // Each of its several availability topics is enough, so it depends on no single hub.
    bool needs_any() const { return attributes.get("availability_mode") == "any" && availability.values.size() > 1; }
  };
  struct Source {
    std::uint64_t digest = 0;
    std::size_t bytes = 0;
    std::list<Known> entities = {};
  };
  using Index = std::map<std::string, std::vector<const Known*>, std::less<>>;

  // announced_keys.cc
  static std::string_view node_in(std::string_view path);
  static AnnouncedDevices::Identifiers identify(const Attributes& entity, std::string_view node);
  void note_device(const Source& before, AnnouncedDevices::Announced device, EntityStep& step) const;
  void name_device(AnnouncedDevices::Announced device, EntityStep& step) const;
  void note_former_key(const Known& entity, EntityStep& step) const;
  EntityEvent named_by_path(const Known& entity) const;
  EntityEvent named(const Known& entity) const;
  std::vector<std::string_view> filters_for(std::string_view topic) const;  // announced with `+`

  void read_at(std::string_view topic, std::string_view payload, bool old, EntityStep& step);
  void check(Known& entity) const;
  void index(const Known& entity, bool add);
  bool is_ours(const Known& entity) const { return entity.fault.empty() && !is_taken_(entity.topic()); }
  std::string hub_at(std::string_view availability_topic) const;
  Said read_state(const Known& entity, std::string_view payload, EntityStep& step) const;
  void note_fit(const Known& entity, Said said, EntityStep& step) const;
  std::string why_unread(const Known& entity) const;  // empty: it is read, or is none of this input's
  void add_state(const Known& entity, std::string_view state, EntityStep& step) const;
  void read_availability(std::string_view topic, std::string_view payload, EntityStep& step) const;
  bool changes_availability(const Known& entity, std::string_view topic, bool online) const;

  std::vector<std::string> secrets_;
  EntitiesRule rule_;
  AnnouncedDevices devices_;
  Topics filters_;  // those of by_topic_ that have a `+`
  IsTaken is_taken_ = [](std::string_view) { return false; };
  std::map<std::string, Source, std::less<>> sources_;  // by path
  Index by_topic_, by_name_, by_identifier_;
  InputNotes::Values heard_;                     // by topic: a mark, or for availability the last word
  InputNotes::Values fits_;                      // by full_key(), of entities whose state a payload has lacked
  InputNotes::Values former_keys_;               // by a device's identifier and an object id
  std::map<const Known*, Instant> quiet_since_;  // expire() sets it, and a state removes it
  Topics expired_;                               // keys of entities
  std::size_t count_ = 0, bytes_ = 0;
  std::uint64_t version_ = 1;
};

}  // namespace edgelog::agent
