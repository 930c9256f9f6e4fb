#include "connect/catalog/announcer.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/lake/iceberg/holes.h"
#include "common/lake/iceberg/table.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/topics.h"

namespace edgelog::catalog {
namespace {

constexpr std::size_t announced_urls_max = 5;

std::optional<std::int64_t> oldest_row_ms(const lake::Contents& contents, const lake::Eras& eras, const Uuid& topic) {
  std::optional<std::int64_t> oldest_ms;
  for (const lake::DataFile* file : contents.files())
    if (file->month && eras.has_file(topic, lake::stored_ms_of(*file)))
      oldest_ms = std::min(oldest_ms.value_or(INT64_MAX), file->times.first / 1000);
  return oldest_ms;
}

// Readers then know what they may miss while the lake is down.
void describe_restores(const lake::Progress& progress, const ops::Topic& topic, ops::KeptTopic& kept) {
  const std::vector<lake::LostRows> lost = lake::lost_by_restores(progress.eras, topic.id);
  kept.lost_until_ms = lost.empty() ? 0 : lost.back().noticed_ms;
  kept.epoch = -1;
  for (const auto& [partition, position] : progress.positions) kept.epoch = std::max(kept.epoch, position.epoch);
}

}  // namespace

// A bucket bills each request, and a folder does not.
const std::string& Announcer::step() {
  if (io::boottime_now() < due_) return problem_;
  const Status announced = announce();
  const bool may_rest = announced && bucket::is_s3(lake_.store);
  due_ = io::boottime_now() + std::min(lake_.commit_every, may_rest ? seconds(60) : seconds(5));
  problem_ = announced ? "" : "readers may not find this lake: " + announced.error().what;
  return problem_;
}

Status Announcer::announce() {
  TRY(cluster_.refresh());
  const auto offers = ops::read_offers(cluster_);
  if (!offers) return offers.error();
  const auto stored = std::ranges::find(*offers, lake_.name, &ops::Offer::lake);
  ops::Offer offer = stored == offers->end() ? ops::Offer{lake_.name, {}, {}} : *stored;
  if (std::ranges::count(offer.urls, url_) == 0) offer.urls.insert(offer.urls.begin(), url_);
  offer.urls.resize(std::min(offer.urls.size(), announced_urls_max));
  std::erase_if(offer.topics, [this](const auto& kept) { return !lake_.lists(kept.first); });
  for (const std::string& name : lake_.topics) TRY(update_topic(name, offer));
  if (stored != offers->end() && *stored == offer) return Ok{};

  TRY(ops::ensure_table(cluster_, ops::lakes_topic));
  ops::TableWriter writer(cluster_, ops::lakes_topic);
  writer.put(lake_.name, ops::encode_offer(offer));
  return writer.flush();
}

// A listing also leaves out an old topic that this user may not read yet.
bool Announcer::is_absent(const std::string& name) {
  const Status asked = cluster_.refresh(name);
  const auto topic = cluster_.topic(name);
  const bool is_unknown = asked && !topic && topic.error().code == Code::not_found;
  return cluster_.refresh("") && is_unknown;
}

// A compacted topic means only its latest values, and its table has them all.
Status Announcer::update_topic(const std::string& name, ops::Offer& offer) {
  const std::int64_t retention_ms = to_millis(lake_.own_retention(name, {}).value_or(lake_.retention));
  const auto topic = cluster_.topic(name);
  if (!topic) {
    const bool is_awaited = offer.topics[name].is_awaited || is_absent(name);
    offer.topics[name] = {.retention_ms = retention_ms, .is_awaited = is_awaited};
    return Ok{};
  }
  std::vector<ops::Topic> described{*topic};
  ops::add_retention(cluster_, described);
  if (described[0].cleanup.empty())
    return Error{Code::denied, fmt::format("the settings of {} cannot be read; if that lasts, give this user the role "
                                           "lake again with `edgelog user add`",
                                           name)};
  if (described[0].cleanup != "delete") {
    offer.topics.erase(name);
    return Ok{};
  }
  offer.topics[name].retention_ms = retention_ms;
  std::ignore = read_table(*topic, offer);  // The last figures stand, and the writer reports a store that fails.
  return Ok{};
}

Status Announcer::read_table(const ops::Topic& topic, ops::Offer& offer) {
  const lake::Folder folder{&store_, lake::topic_prefix(topic.name), limits_};
  auto& [metadata, hint] = tables_[topic.name];
  TRY(lake::follow_hint(store_, folder.prefix, metadata, hint, limits_));
  if (!metadata) return Ok{};
  if (metadata->progress.has_results) {
    offer.topics.erase(topic.name);
    return Ok{};
  }
  metadata->snapshots.erase(metadata->snapshots.begin(), metadata->snapshots.end() - 1);
  const auto contents = folder.read_contents(*metadata);
  if (!contents) return contents.error();
  ops::KeptTopic& kept = offer.topics.at(topic.name);
  kept.complete_since_ms = metadata->progress.missing_at.value();
  if (metadata->progress.eras.follows(topic.id)) kept.is_awaited = false;
  kept.senders_since_ms = metadata->progress.senders_since.value();
  kept.oldest_ms = oldest_row_ms(*contents, metadata->progress.eras, topic.id);
  describe_restores(metadata->progress, topic, kept);
  return Ok{};
}

}  // namespace edgelog::catalog
