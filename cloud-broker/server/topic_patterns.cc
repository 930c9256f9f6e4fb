#include "cloud-broker/server/topic_patterns.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <iterator>

#include "cloud-broker/server/access_log.h"

namespace edgelog::broker {

namespace {

// Matching takes at most a name's length times this many steps, on the thread that serves all clients.
constexpr int pattern_instructions_max = 2'000;
constexpr std::size_t pattern_cache_bytes_max = 16 << 20;
constexpr std::size_t cached_name_bytes = 64;

RE2::Options pattern_options() {
  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(1 << 20);
  return options;
}

std::optional<group::TopicDirectory::Entry> directory_entry(const Topic* topic) {
  if (topic == nullptr) return std::nullopt;
  return group::TopicDirectory::Entry{topic->id, topic->partitions, topic->name};
}

}  // namespace

Status check_topic_pattern(const std::string& pattern) {
  const RE2 compiled(pattern, pattern_options());
  if (!compiled.ok()) return Error{Code::invalid, "The pattern is not valid in RE2's syntax: " + compiled.error()};
  if (compiled.ProgramSize() > pattern_instructions_max)
    return Error{Code::invalid, fmt::format("The pattern needs {} instructions, and the limit is {}; simplify it.",
                                            compiled.ProgramSize(), pattern_instructions_max)};
  return Ok{};
}

// Topics and ACLs follow the metadata log: its end on the controller, and what is committed elsewhere.
std::uint64_t ClusterTopics::version() const {
  constexpr std::uint64_t factor = 1'000'003;
  const Partition& metadata = world_.metadata.partition();
  const auto end = static_cast<std::uint64_t>(metadata.end().value());
  const auto committed = static_cast<std::uint64_t>(metadata.committed().value());
  return ((end * factor) + committed) * factor + world_.controller.topics().size();
}

std::optional<ClusterTopics::Entry> ClusterTopics::find(const std::string& name) const {
  return directory_entry(world_.controller.find(name));
}

std::optional<ClusterTopics::Entry> ClusterTopics::find(const Uuid& id) const {
  return directory_entry(world_.controller.find(id));
}

bool ClusterTopics::may_describe(const std::string& name, const group::Reader& reader) const {
  return reader.superuser ||
         world_.access->rights().acls().allows({reader.principal, reader.address}, access::Operation::describe,
                                               access::Resource::topic, name);
}

ClusterTopics::Names ClusterTopics::match(const std::string& pattern, const group::Reader& reader) {
  if (cached_version_ != version() || cached_bytes_ > pattern_cache_bytes_max) {
    cache_.clear();
    cached_bytes_ = 0;
    cached_version_ = version();
  }
  Matches& matches = cache_[pattern];
  if (!matches.all) matches.all = matching(pattern);
  if (reader.superuser) return matches.all;
  Names& visible = matches.visible[reader];
  if (!visible) visible = visible_to(reader, matches.all);
  return visible;
}

ClusterTopics::Names ClusterTopics::matching(const std::string& pattern) {
  const RE2 compiled(pattern, pattern_options());
  std::vector<std::string> names;
  for (const auto& [name, topic] : world_.controller.topics())
    if (RE2::FullMatch(name, compiled)) names.push_back(name);
  cached_bytes_ += pattern.size() + (names.size() + 1) * cached_name_bytes;
  return std::make_shared<const std::vector<std::string>>(std::move(names));
}

// Readers who see everything share one list, by which the assignor knows that they have the same topics.
ClusterTopics::Names ClusterTopics::visible_to(const group::Reader& reader, const Names& all) {
  std::vector<std::string> names;
  std::ranges::copy_if(*all, std::back_inserter(names),
                       [&](const std::string& name) { return may_describe(name, reader); });
  cached_bytes_ += reader.principal.size() + cached_name_bytes;
  if (names.size() == all->size()) return all;
  cached_bytes_ += names.size() * cached_name_bytes;
  return std::make_shared<const std::vector<std::string>>(std::move(names));
}

}  // namespace edgelog::broker
