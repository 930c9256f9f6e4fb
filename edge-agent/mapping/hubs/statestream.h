#pragma once
// Joins what Home Assistant's MQTT Statestream publishes of one change: the state first, then its times, then each
// attribute, with `friendly_name` behind all that matter. Changes that follow each other closely are interleaved, but
// keep their order on each topic. A change that is not complete yet waits in the input's notes. One thread.
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"
#include "edge-agent/mapping/hubs/announced_entities.h"

namespace edgelog::agent {

class Statestream {
 public:
  static constexpr std::size_t entities_max = 10'000;
  // A change is taken as it is once its entity has been quiet for this long.
  static constexpr Duration quiet_time = seconds(2);

  struct Message {
    std::string_view domain, entity, attribute, payload;
    bool old = false;  // a snapshot that is no news
  };

  // Entities that `announced` covers are Home Assistant's copies, and make no events.
  explicit Statestream(const AnnouncedEntities& announced) : announced_(announced) {}

  // Whether anything of this entity may be stored.
  bool takes(const Message& message, const std::vector<std::string>& secrets) const;
  // Returns why the entity is not stored, if a user should know that.
  std::string_view read(const Message& message, const std::vector<std::string>& secrets, EntityStep& step) const;
  // Ends changes that have waited long enough, or with `never` those that wait at all; a bounded number in one call.
  void complete(Instant now, EntityStep& step);
  void apply(std::string_view key, std::string_view value);
  void visit(const EntityVisitor& visitor) const;
  bool has_device(std::string_view id) const { return lasting_.contains(id); }

 private:
  struct Entity {
    std::string id;
    Attributes lasting;  // its class, unit and name, and its last state
    std::deque<Attributes> changes = {};
  };
  struct Waiting {
    std::string changes;
    Instant since = never;  // complete() sets it
  };

  Entity load(std::string id) const;
  void save(const Entity& entity, EntityStep& step) const;
  void add_attribute(Entity& entity, const Message& message, EntityStep& step) const;
  void end_change(Entity& entity, EntityStep& step) const;
  bool is_copy(const Entity& entity) const;

  const AnnouncedEntities& announced_;
  InputNotes::Values lasting_;                           // encoded, by id
  std::map<std::string, Waiting, std::less<>> waiting_;  // by id
  std::multimap<std::string, std::string> ids_;          // by name
  std::size_t waiting_bytes_ = 0;
};

}  // namespace edgelog::agent
