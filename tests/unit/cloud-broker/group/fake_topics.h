#pragma once
// Topics for a coordinator under test.
#include <map>

#include "cloud-broker/group/consumer_types.h"

namespace edgelog::broker::group {

// A pattern is a prefix here, and nobody may describe the topic "secret".
class FakeTopics final : public TopicDirectory {
 public:
  void add(const std::string& name, std::int32_t partitions) {
    const auto added = all_.try_emplace(name).first;
    added->second = {Uuid{static_cast<std::byte>(++version_)}, partitions, added->first};
  }
  std::uint64_t version() const override { return version_; }
  std::optional<Entry> find(const std::string& name) const override {
    return all_.contains(name) ? std::optional(all_.at(name)) : std::nullopt;
  }
  std::optional<Entry> find(const Uuid& id) const override {
    for (const auto& [name, entry] : all_)
      if (entry.id == id) return entry;
    return std::nullopt;
  }
  bool may_describe(const std::string& name, const Reader&) const override { return name != "secret"; }
  Names match(const std::string& pattern, const Reader&) override {
    auto names = std::make_shared<std::vector<std::string>>();
    for (const auto& [name, entry] : all_)
      if (name.starts_with(pattern)) names->push_back(name);
    return names;
  }

 private:
  std::map<std::string, Entry> all_;
  std::uint64_t version_ = 0;
};

}  // namespace edgelog::broker::group
