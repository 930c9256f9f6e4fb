#pragma once
// The topics as the group coordinator sees them: by name, by id, and by the patterns of subscriptions, which have the
// syntax of RE2. Shard thread only.
#include <map>
#include <string>

#include "cloud-broker/group/consumer_types.h"
#include "cloud-broker/server/world.h"

namespace edgelog::broker {

// The error says what is wrong with it, for the client.
Status check_topic_pattern(const std::string& pattern);

class ClusterTopics final : public group::TopicDirectory {
 public:
  explicit ClusterTopics(const World& world) : world_(world) {}

  std::uint64_t version() const override;
  std::optional<Entry> find(const std::string& name) const override;
  std::optional<Entry> find(const Uuid& id) const override;
  bool may_describe(const std::string& name, const group::Reader& reader) const override;
  Names match(const std::string& pattern, const group::Reader& reader) override;

 private:
  struct Matches {
    Names all;
    std::map<group::Reader, Names> visible;
  };
  Names matching(const std::string& pattern);
  Names visible_to(const group::Reader& reader, const Names& all);

  const World& world_;
  // Every change of a group asks again for each member, so the answers are kept while the version stays.
  std::map<std::string, Matches> cache_;
  std::uint64_t cached_version_ = 0;
  std::size_t cached_bytes_ = 0;
};

}  // namespace edgelog::broker
