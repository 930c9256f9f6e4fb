#include "cloud-broker/restore/readers.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/text/iso8601.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::restore {
namespace {

using Names = std::vector<std::string>;

std::string short_list(Names names) {
  constexpr std::size_t named_max = 10;
  const std::size_t more = names.size() - std::min(names.size(), named_max);
  names.resize(names.size() - more);
  // A client chooses its group's name, and this text goes to a terminal.
  for (std::string& name : names)
    if (std::ranges::any_of(name, [](char c) { return (c & 0xff) < ' '; })) name = fmt::format("{:?}", name);
  return fmt::format("{}{}", fmt::join(names, ", "), more > 0 ? fmt::format(" and {} more", more) : "");
}

// Each partition is uploaded at its own pace, and only transactions are brought to one moment.
Names topics_going_back(const GoingBack& back, bool for_transactions) {
  Names names;
  for (const auto& [name, topic] : back.metadata.topics())
    if (!name.starts_with("__") && !name.starts_with("edgelog.") &&
        (!broker::is_uploaded(topic.config) || !for_transactions || !back.aborts_torn_transactions ||
         back.kept_as_in_file.contains(name)))
      names.push_back(name);
  return names;
}

// The bucket may still have records beyond the file's, but nothing shows that they were the last ones.
bool has_stopped_uploading(const broker::Controller& latest, const broker::Topic& restored,
                           const broker::TierKey& partition) {
  const broker::Topic* const topic = latest.find(restored.id);
  if (topic == nullptr) return true;
  return broker::is_uploaded(restored.config) &&
         !(broker::is_uploaded(topic->config) && latest.tiers().contains(partition));
}

}  // namespace

std::set<std::string> topics_cut_short(const Plan& plan, const Findings& bucket, WallMillis moment) {
  const bool has_later_metadata = bucket.timeline.backup && bucket.timeline.backup->at > moment;
  std::set<std::string> names;
  for (const auto& [key, partition] : plan.partitions) {
    if (key.first == wire::transaction_topic_id) continue;
    const broker::Topic& topic = *plan.metadata.controller.find(key.first);
    const auto newest = bucket.newest.find(key);
    const bool leaves_later = newest != bucket.newest.end() && newest->second.tier.end > partition.end;
    if (leaves_later || (has_later_metadata && has_stopped_uploading(bucket.metadata.controller, topic, key)))
      names.insert(topic.name);
  }
  return names;
}

std::vector<std::string> reader_notes(const broker::group::GroupReaders& readers, const GoingBack& back) {
  const Names behind = topics_going_back(back, true), all = topics_going_back(back, false);
  Names queries, recomputed, repeating, writers, others;
  for (const auto& [name, reader] : readers.all()) {
    const auto may_write = [&reader = reader](const std::string& topic) {
      return reader.results.empty() ? !reader.reads(topic) : topic == reader.results;
    };
    if (reader.committed_at <= back.moment || std::ranges::none_of(all, may_write)) continue;
    if (reader.is_plain(name)) others.push_back(name);
    if (reader.is_plain(name) || std::ranges::none_of(behind, may_write)) continue;
    if (reader.checks_results()) {
      queries.push_back(name.substr(name.find('.') + 1));
      recomputed.push_back(reader.results);
    } else if (reader.transacted_at > back.moment) {
      writers.push_back(name);
    }
  }
  for (const auto& [name, reader] : readers.all())
    if (std::ranges::any_of(recomputed, [&reader = reader](const std::string& topic) { return reader.reads(topic); }))
      repeating.push_back(name);

  const std::string since = back.moment.value() > 0 ? " since " + text::format_iso8601(back.moment) : "";
  std::vector<std::string> notes;
  if (!queries.empty())
    notes.push_back(fmt::format("These queries compute their lost results{} again, and repeat no alarm: {}.", since,
                                short_list(queries)));
  if (!repeating.empty())
    notes.push_back(
        fmt::format("These sinks and groups may get those results a second time: {}.", short_list(repeating)));
  if (!writers.empty())
    notes.push_back(fmt::format(
        "These groups keep their offsets, but what they wrote{} may be missing in {}. Move them back with `edgelog "
        "group seek`: {}.",
        since, short_list(behind), short_list(writers)));
  if (!others.empty())
    notes.push_back(
        fmt::format("These groups keep their offsets, and use no transactions. Move back any that writes to {}: {}.",
                    short_list(all), short_list(others)));
  if (!back.earlier_holes.empty())
    notes.push_back(fmt::format("These groups may still have a hole from an earlier recovery: {}.",
                                short_list({back.earlier_holes.begin(), back.earlier_holes.end()})));
  return notes;
}

}  // namespace edgelog::restore
