#include "cli/migrate/history.h"

#include <set>

#include "lake/reader/lost_history.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops::migrating {
namespace {

Result<KeptTopic> former_topic_of(Cluster& from, const Topic& topic, const KeptTopic& best) {
  const auto ends = TAKE(offsets_at(from, topic.name, at_end));
  KeptTopic former{.former = FormerTopic{topic.id, ends}};
  const std::int64_t now_ms = io::wall_now().value();
  if (best.oldest_ms) former.lost.emplace(history_of(best, now_ms, now_ms)).has_former_log = true;
  return former;
}

// History that was gone before the move stays gone.
std::vector<Offer> earlier_losses(const std::vector<Offer>& offers) {
  std::vector<Offer> losses;
  for (const Offer& offer : offers) {
    Offer copy{std::string(former_cluster_key) + '/' + offer.lake, {}, {}};
    for (const auto& [topic, kept] : offer.topics)
      if (kept.lost) copy.topics[topic].lost.emplace(*kept.lost).has_former_log = true;
    if (!copy.topics.empty()) losses.push_back(std::move(copy));
  }
  return losses;
}

}  // namespace

Result<std::vector<std::string>> hand_over_history(Cluster& from, Cluster& to, bool is_dry_run) {
  const auto offers = TAKE(read_offers(from));
  Offer former{former_cluster_key, {}, {}};
  std::vector<std::string> names;
  for (const Topic& topic : std::vector(from.topics())) {
    const std::vector<Offer> keeping = offers_of(offers, topic.name);
    if (keeping.empty()) continue;
    const auto kept = TAKE(former_topic_of(from, topic, keeping[0].topics.at(topic.name)));
    former.topics[topic.name] = kept;
    names.push_back(topic.name);
  }
  std::vector<Offer> records = earlier_losses(offers);
  if (!names.empty()) records.push_back(std::move(former));
  if (!is_dry_run) TRY(write_offers(to, records));
  return names;
}

}  // namespace edgelog::ops::migrating
