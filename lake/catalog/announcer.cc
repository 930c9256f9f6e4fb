#include "lake/catalog/announcer.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "common/text/job_warning.h"
#include "lake/iceberg/folder.h"
#include "lake/reader/holes.h"
#include "lake/reader/log_start.h"
#include "lake/reader/lost_history.h"
#include "ops/kafka/topics.h"

namespace edgelog::catalog {
namespace {

constexpr std::size_t announced_urls_max = 5;

// From then on, the lake that has the history answers for it. A later topic of the same name has no claim to it.
void forget_settled_losses(ops::Offer& offer, const std::vector<ops::Offer>& all) {
  for (auto& [topic, kept] : offer.topics) {
    if (!kept.lost) continue;
    const bool is_of_earlier_topic =
        !kept.topic_id.empty() && !kept.lost->topic_id.empty() && kept.topic_id != kept.lost->topic_id;
    if (is_of_earlier_topic || ops::is_covered(all, topic, *kept.lost)) kept.lost.reset();
  }
}

std::string warning_of_losses(const ops::Offer& own, const std::vector<ops::Offer>& all) {
  constexpr std::int64_t week_ms = 7 * 86'400'000, minute_ms = 60'000;
  const std::int64_t now_ms = io::wall_now().value();
  std::vector<std::string> periods;
  for (const auto& [topic, kept] : own.topics) {
    const auto hole = kept.lost ? ops::hole_of(*kept.lost, all, topic, now_ms) : std::nullopt;
    if (!hole || hole->stored_by_ms + week_ms < now_ms) continue;
    periods.push_back(ops::missing_sentence(topic, hole->from_ms, hole->to_ms + minute_ms, hole->is_certain()));
  }
  if (periods.empty()) return "";
  return fmt::format(
      "{}{}: this lake has begun again, and no other has them. If you have its former disk or a copy, put that back; "
      "this warning ends after a week",
      text::job_warning, fmt::join(periods, ", and "));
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
  const auto offers = TAKE(ops::read_offers(cluster_));
  const auto stored = std::ranges::find(offers, lake_.name, &ops::Offer::lake);
  ops::Offer offer = stored == offers.end() ? ops::Offer{lake_.name, {}, {}} : *stored;
  if (offer.is_withdrawn)
    return Error{Code::closed, "its server has left the cluster; stop this worker, or run `edgelog broker readmit`"};
  if (std::ranges::count(offer.urls, url_) == 0) offer.urls.insert(offer.urls.begin(), url_);
  offer.urls.resize(std::min(offer.urls.size(), announced_urls_max));
  std::erase_if(offer.topics, [this](const auto& kept) { return !lake_.lists(kept.first); });
  for (const std::string& name : lake_.topics) TRY(update_topic(name, offer));

  std::vector<ops::Offer> all = offers, changed;
  std::erase_if(all, [this](const ops::Offer& other) { return other.lake == lake_.name; });
  all.push_back(offer);
  forget_settled_losses(offer, all);
  warning_ = warning_of_losses(offer, all);
  if (stored == offers.end() || *stored != offer) changed.push_back(offer);
  for (const ops::Offer& other : all) {
    ops::Offer settled = other;
    if (other.urls.empty()) forget_settled_losses(settled, all);  // No worker looks after it.
    if (settled != other) changed.push_back(settled);
  }
  return ops::write_offers(cluster_, changed);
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
    offer.topics[name] = {.retention_ms = retention_ms, .is_awaited = is_awaited, .lost = offer.topics[name].lost};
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
  offer.topics.at(topic.name).has_results = metadata->progress.has_results;
  metadata->snapshots.erase(metadata->snapshots.begin(), metadata->snapshots.end() - 1);
  const auto contents = TAKE(folder.read_contents(*metadata));
  ops::KeptTopic& kept = offer.topics.at(topic.name);
  if (kept.oldest_ms && metadata->progress.eras.empty()) return Ok{};  // A new table has yet to meet the log.
  ops::KeptTopic present = ops::describe_table(kept, *metadata, contents.files(), topic.id);
  if (ops::has_lost_history(kept, present, *metadata)) TRY(note_loss(topic, kept, present));
  kept = std::move(present);
  return Ok{};
}

Status Announcer::note_loss(const ops::Topic& topic, const ops::KeptTopic& announced, ops::KeptTopic& present) {
  const auto partitions = TAKE(ops::read_partitions(cluster_, topic.name));
  const std::int64_t log_from_ms = ops::log_complete_since_ms(cluster_, partitions);
  ops::add_loss(present, ops::history_of(announced, log_from_ms, io::wall_now().value()));
  return Ok{};
}

}  // namespace edgelog::catalog
