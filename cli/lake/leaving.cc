#include "cli/lake/leaving.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/lake/kept_topics.h"
#include "lake/reader/log_start.h"
#include "lake/reader/lost_history.h"

namespace edgelog::ops::cli {
namespace {

bool is_lake_of(const std::vector<NodeId>& nodes, const Offer& offer) {
  return std::ranges::any_of(nodes, [&](NodeId node) { return offer.lake == fmt::format("server-{}", node.value()); });
}

}  // namespace

Result<LeavingLakes> LeavingLakes::read(Cluster& cluster, const std::vector<NodeId>& leavers) {
  const auto offers = read_offers(cluster);
  if (!offers) return Error{offers.error().code, "cannot tell what the servers' lakes keep: " + offers.error().what};
  std::vector<Offer> staying = *offers;
  std::erase_if(staying, [&](const Offer& offer) { return is_lake_of(leavers, offer); });
  LeavingLakes lakes;
  for (const Offer& offer : *offers)
    if (is_lake_of(leavers, offer) && !offer.is_withdrawn) TRY(lakes.add(cluster, offer, staying));
  return lakes;
}

// A topic that no other lake keeps is lost as the log deletes it, even if the log still has all of it.
Status LeavingLakes::add(Cluster& cluster, const Offer& leaving, const std::vector<Offer>& staying) {
  Offer& withdrawn = withdrawn_.emplace_back(Offer{leaving.lake, {}, {}, true});
  for (const auto& [topic, kept] : leaving.topics) {
    if (kept.lost) withdrawn.topics[topic].lost = kept.lost;
    if (!kept.oldest_ms || !cluster.topic(topic) || is_covered(staying, topic, history_of(kept))) continue;
    const auto partitions = TAKE(read_partitions(cluster, topic));
    add_loss(withdrawn.topics[topic],
             history_of(kept, log_complete_since_ms(cluster, partitions), io::wall_now().value()));
    const std::string remedy = offers_of(staying, topic, QueryResults::included).empty()
                                   ? fmt::format("`edgelog setup HOST --lake {}`", topic)
                                   : fmt::format("`edgelog lake fetch {}`", topic);
    losses_text_ += fmt::format(
        " Only the lake {} has all of {} since {}, so charts and queries LOSE history; to keep it, first run {} on a "
        "server that stays.",
        leaving.lake, topic, day_text(*kept.oldest_ms), remedy);
  }
  return Ok{};
}

Status LeavingLakes::withdraw(Cluster& cluster) const { return write_offers(cluster, withdrawn_); }

Status readmit_lakes(Cluster& cluster, const std::vector<NodeId>& nodes) {
  auto offers = TAKE(read_offers(cluster));
  std::erase_if(offers, [&](const Offer& offer) { return !offer.is_withdrawn || !is_lake_of(nodes, offer); });
  for (Offer& offer : offers) offer.is_withdrawn = false;
  return write_offers(cluster, offers);
}

}  // namespace edgelog::ops::cli
