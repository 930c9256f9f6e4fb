#include "ops/kafka/replacements.h"

#include <fmt/core.h>

#include "common/uplink/names.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/undone.h"

namespace edgelog::ops {
namespace {

constexpr std::string_view replacements_prefix = "/meter/";

std::string replacements_value(const std::string& topic, const meter::Replacements& replaced) {
  return document([&](Document& out) {
    out.put("v", 1);
    out.put("topic", topic);
    out.put_rows("replaced", replaced, [&out](const meter::Replacement& one) { put_replacement(out, one); });
  });
}

}  // namespace

std::string replacements_key(const Meter& meter) {
  return fmt::format("{}{:016x}", replacements_prefix,
                     uplink::sha256_prefix(fmt::format("{}/{}/{}", meter.topic, meter.field, meter.key)));
}

std::optional<ListedReplacements> parse_replacements(std::string_view key, std::string_view value) {
  if (!key.starts_with(replacements_prefix)) return std::nullopt;
  json::Reader reader;
  const Object told = Object::parse(reader, value);
  ListedReplacements listed{told.text("topic"), {}};
  for (const json::Object& one : told.objects("replaced")) listed.replaced.push_back(replacement_in(one));
  return listed;
}

// Apache Kafka hides the topic from a login that may not read it. Only asking by name tells that from an empty list.
Result<ReplacementList> ReplacementList::read(const Cluster& like) {
  ClusterOptions options = like.options();
  options.shows = {};
  Cluster cluster(std::move(options));
  ReplacementList list;
  const Reader::Visit take = [&](const EventView& record) {
    auto listed = parse_replacements(record.key(), record.value());
    if (!listed) return true;
    const std::string key(record.key());
    list.by_record_key_.erase(key);
    if (!listed->replaced.empty()) list.by_record_key_[key] = std::move(listed->replaced);
    return true;
  };
  Status read = cluster.retrying([&cluster] { return cluster.refresh(undone_topic); });
  if (const auto topic = cluster.topic(undone_topic); read && !topic && topic.error().code != Code::not_found)
    read = Error{topic.error().code, fmt::format("this login may not read {}; ask your administrator to repeat "
                                                 "`edgelog user add` for it, or to grant it Read on that topic",
                                                 undone_topic)};
  if (read) read = Follower(cluster, undone_topic).read_on(take);
  if (!read) return Error{read.error().code, "cannot tell which meters were replaced: " + read.error().what};
  return list;
}

Status ReplacementList::publish(Cluster& cluster, const MeterMarks& marks) {
  auto published = TAKE(read(cluster));
  std::map<std::string, std::optional<std::string>> changes;
  for (const auto& [key, replaced] : published.by_record_key_) changes[key] = std::nullopt;
  for (const auto& [site, meters] : marks.by_site())
    for (const auto& [meter, marked] : meters) {
      if (std::ranges::equal(marked.replaced, published.of(meter)))
        changes.erase(replacements_key(meter));
      else if (!marked.replaced.empty())
        changes[replacements_key(meter)] = replacements_value(meter.topic, marked.replaced);
    }
  if (changes.empty()) return Ok{};
  TRY(ensure_table(cluster, undone_topic));
  TableWriter writer(cluster, undone_topic);
  for (const auto& [key, value] : changes) writer.put(key, value);
  return writer.flush();
}

std::span<const meter::Replacement> ReplacementList::of(const Meter& meter) const {
  if (by_record_key_.empty()) return {};
  const auto found = by_record_key_.find(replacements_key(meter));
  if (found == by_record_key_.end()) return {};
  return found->second;
}

}  // namespace edgelog::ops
