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

using ListedMeters = std::map<std::string, ListedReplacements>;  // by the key of their record

// Apache Kafka hides the topic from a login that may not read it. Only asking by name tells that from an empty list.
Result<ListedMeters> read_listed_meters(const Cluster& like) {
  ClusterOptions options = like.options();
  options.shows = {};
  Cluster cluster(std::move(options));
  ListedMeters meters;
  const Reader::Visit take = [&](const EventView& record) {
    auto listed = parse_replacements(record.key(), record.value());
    if (!listed || record.key().substr(replacements_prefix.size()).contains('/')) return true;
    const std::string key(record.key());
    meters.erase(key);
    if (!listed->replaced.empty()) meters[key] = std::move(*listed);
    return true;
  };
  Status read = cluster.retrying([&cluster] { return cluster.refresh(undone_topic); });
  if (const auto topic = cluster.topic(undone_topic); read && !topic && topic.error().code != Code::not_found)
    read = Error{topic.error().code, fmt::format("this login may not read {}; ask your administrator to repeat "
                                                 "`edgelog user add` for it, or to grant it Read on that topic",
                                                 undone_topic)};
  if (read) read = Follower(cluster, undone_topic).read_on(take);
  if (!read) return Error{read.error().code, "cannot tell which meters were replaced: " + read.error().what};
  return meters;
}

// Compaction may remove the former record while a query is stopped. So a replacement that goes leaves its time under a
// key of no meter, at which a query computes its windows again as for a new one.
void put_change(TableWriter& writer, const std::string& key, const ListedReplacements& former,
                const ListedReplacements& now) {
  for (const meter::Replacement& one : former.replaced)
    if (std::ranges::count(now.replaced, one.at_ms, &meter::Replacement::at_ms) == 0)
      writer.put(fmt::format("{}/{}", key, one.at_ms), replacements_value(former.topic, {{.at_ms = one.at_ms}}));
  writer.put(key, now.replaced.empty() ? std::nullopt : std::optional(replacements_value(now.topic, now.replaced)));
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

Result<ReplacementList> ReplacementList::read(const Cluster& like) {
  auto meters = TAKE(read_listed_meters(like));
  ReplacementList list;
  for (auto& [key, listed] : meters) list.by_record_key_[key] = std::move(listed.replaced);
  return list;
}

Status ReplacementList::publish(Cluster& cluster, const MeterMarks& marks) {
  auto published = TAKE(read_listed_meters(cluster));
  ListedMeters changes;
  for (const auto& [key, listed] : published) changes[key] = {};
  for (const auto& [site, meters] : marks.by_site())
    for (const auto& [meter, marked] : meters) {
      const std::string key = replacements_key(meter);
      if (marked.replaced == published[key].replaced)
        changes.erase(key);
      else
        changes[key] = {meter.topic, marked.replaced};
    }
  if (changes.empty()) return Ok{};
  TRY(ensure_table(cluster, undone_topic));
  TableWriter writer(cluster, undone_topic);
  for (const auto& [key, listed] : changes) put_change(writer, key, published[key], listed);
  return writer.flush();
}

std::span<const meter::Replacement> ReplacementList::of(const Meter& meter) const {
  if (by_record_key_.empty()) return {};
  const auto found = by_record_key_.find(replacements_key(meter));
  if (found == by_record_key_.end()) return {};
  return found->second;
}

}  // namespace edgelog::ops
