#include "lake/writer/senders.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "lake/reader/batches.h"
#include "ops/kafka/epochs.h"
#include "ops/kafka/options.h"
#include "ops/kafka/undeleted.h"

namespace edgelog::lake {

Result<ops::ClusterOptions> own_client_options(const rdkafka::KafkaSettings& kafka) {
  const auto brokers = TAKE(ops::parse_addresses("brokers", fmt::format("{}", fmt::join(kafka.brokers, ","))));
  const auto security = io::read_kafka_security(kafka.properties);
  if (!security) return Error{Code::invalid, "with union_read, " + security.error().what};
  return ops::ClusterOptions{.bootstrap = brokers,
                             .timeout = seconds(5),
                             .security = *security,
                             .bulk = true,
                             .bulk_client_id = kafka.client_id};
}

Result<Uuid> Senders::topic_id(const std::string& topic) {
  TRY(cluster_.retrying([this] { return cluster_.refresh(); }));
  const auto found = TAKE(cluster_.topic(topic));
  return found.id;
}

Result<std::vector<Uuid>> Senders::previous_ids(const std::string& topic) {
  const auto undeletion = TAKE(ops::undeletion_of(cluster_, topic));
  return undeletion.previous_ids;
}

// Too many announcements must not stop a table.
Result<bool> Senders::was_awaited(const std::string& lake, const std::string& topic) {
  const auto offers = ops::read_offers(cluster_);
  if (!offers) return offers.error().code == Code::invalid ? Result<bool>(false) : offers.error();
  return std::ranges::any_of(ops::offers_of(*offers, topic), [&](const ops::Offer& offer) {
    return offer.lake == lake && offer.topics.at(topic).is_awaited;
  });
}

Result<std::optional<ops::FormerTopic>> Senders::former_topic(const std::string& topic) {
  using Found = std::optional<ops::FormerTopic>;
  const auto offers = ops::read_offers(cluster_);
  if (!offers) return offers.error().code == Code::invalid ? Result<Found>(Found()) : offers.error();
  const auto former = std::ranges::find(*offers, ops::former_cluster_key, &ops::Offer::lake);
  return former != offers->end() && former->topics.contains(topic) ? former->topics.at(topic).former : Found();
}

Result<std::int64_t> Senders::end_of_epoch(const std::string& topic, std::int32_t partition, std::int64_t epoch) {
  return ops::end_of_epoch(cluster_, topic, PartitionIndex{partition}, LeaderEpoch{static_cast<std::int32_t>(epoch)});
}

Result<std::vector<Senders::Run>> Senders::runs(const std::string& topic, PartitionIndex partition, std::int64_t from,
                                                std::int64_t to) {
  std::vector<Run> found{{from}};
  while (found.back().end < to) TRY(cluster_.retrying([&] { return extend(topic, partition, to, found); }));
  return found;
}

Status Senders::extend(const std::string& topic, PartitionIndex partition, std::int64_t to, std::vector<Run>& runs) {
  constexpr std::int64_t record_bytes_guess = 64, fetch_bytes_min = 16 << 10, fetch_bytes_max = 1 << 20;
  const std::int64_t from = runs.back().end;
  const std::int64_t bytes = std::clamp((to - from) * record_bytes_guess, fetch_bytes_min, fetch_bytes_max);
  const auto batches =
      ops::fetch_batches(cluster_, {topic, partition, from}, static_cast<std::int32_t>(bytes), seconds(1));
  if (!batches && batches.error().code != Code::not_found) return batches.error();
  if (batches) {
    for (const auto& [header, ignored] : batches->all) {
      if (header.base_offset.value() > runs.back().end) runs.push_back({header.base_offset.value()});
      runs.push_back({header.next_offset().value(), header.producer_id.value()});
    }
  } else {
    const auto starts = TAKE(ops::offsets_at(cluster_, topic, ops::at_start));
    const auto index = static_cast<std::size_t>(partition.value());
    if (index < starts.size()) runs.push_back({std::max(from, starts[index])});
  }
  if (runs.back().end > from) return Ok{};
  return Error{Code::timeout,
               fmt::format("{}-{}: the sender of offset {} cannot be read", topic, partition.value(), from)};
}

}  // namespace edgelog::lake
