#include "streams/lake/lake.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/io/loop.h"
#include "lake/reader/history.h"
#include "lake/reader/log_start.h"
#include "lake/reader/lost_history.h"
#include "lake/reader/offers.h"
#include "ops/adapters/worker_login.h"
#include "streams/lake/piece_events.h"
#include "streams/query/reach.h"

namespace edgelog::streams {
namespace {

constexpr Duration answer_lifetime = seconds(5);

Error waiting_for(const ops::MissingPeriod& period) {
  return {Code::io, "waiting for the lake: " + period.error().what};
}

// A lake has only the last correction of a result, and cannot tell its own site or device from that of its key.
ops::QueryResults results_for(const Query& query, const std::string& topic) {
  const auto is_place = [](const Field& field) { return field.name == "site" || field.name == "device"; };
  const bool needs_log = std::ranges::any_of(query.sources, [&](const Source& source) {
    return source.topic == topic && (source.sees_corrections || std::ranges::any_of(source.declared, is_place));
  });
  return needs_log ? ops::QueryResults::left_out : ops::QueryResults::included;
}

}  // namespace

Lake::Lake(const rdkafka::KafkaSettings& kafka, const Query& query) : kafka_(kafka), query_(query) {}

Lake::~Lake() = default;

Result<bool> Lake::keeps(const std::string& topic) {
  Answer& answer = answers_[topic];
  if (io::boottime_now() < answer.until) return answer.is_kept;
  if (!cluster_) {
    const auto login = ops::worker_login(kafka_.brokers, kafka_.properties, milliseconds(kafka_.request_ms));
    if (!login) return false;
    cluster_ = std::make_unique<ops::Cluster>(*login);
  }
  TRY(cluster_->refresh(topic));
  const auto offers = TAKE(ops::read_offers(*cluster_));
  answer = {!ops::offers_of(offers, topic, results_for(query_, topic)).empty(), io::boottime_now() + answer_lifetime};
  return answer.is_kept;
}

// A table that does not serve this query differs from one that does not answer by missing nothing, whatever the period.
Result<std::shared_ptr<const ops::History>> Lake::open_history(const std::string& topic, Millis window, Prefer prefer) {
  TRY(cluster_->refresh(topic));
  const Millis from = goes_by_event_time(query_, topic) ? needed_from(query_, topic, window) : no_time;
  const ops::QueryResults results = results_for(query_, topic);
  auto history = ops::History::open(*cluster_, topic, {.from_ms = std::max<Millis>(from, 1)},
                                    prefer == Prefer::log ? ops::Prefer::log : ops::Prefer::lake, results);
  if (history && !history->archive().has_table())
    history = ops::History::open(*cluster_, topic, {}, ops::Prefer::log, results);
  TRY(history);
  for (const ops::MissingPeriod& period : history->missing())
    if (period.is_temporary() || period.kind == ops::MissingPeriod::Kind::unchecked) return waiting_for(period);
  if (!history->archive().has_table()) return std::shared_ptr<const ops::History>();
  return std::make_shared<const ops::History>(std::move(*history));
}

Result<std::unique_ptr<LakePass>> Lake::open(const std::vector<std::string>& topics, Millis window, Prefer prefer) {
  LakePass::Tables tables;
  for (const std::string& topic : topics) {
    const auto is_kept = TAKE(keeps(topic));
    if (!is_kept) continue;
    auto history = TAKE(open_history(topic, window, prefer));
    if (history) tables[topic] = std::move(history);
  }
  if (tables.empty()) return std::unique_ptr<LakePass>();
  return std::make_unique<LakePass>(query_, std::move(tables));
}

Status Lake::check_has_followed(const std::string& topic) {
  TRY(keeps(topic));
  if (!cluster_) return Ok{};
  const auto offers = TAKE(ops::read_offers(*cluster_));
  answers_.erase(topic);  // It may be older than these.
  const auto former = std::ranges::find(offers, ops::former_cluster_key, &ops::Offer::lake);
  if (former == offers.end() || !former->topics.contains(topic)) return Ok{};
  const auto& lost = former->topics.at(topic).lost;
  if (!lost || !ops::hole_of(*lost, offers, topic, io::wall_now().value())) return Ok{};
  return Error{Code::io, fmt::format("waiting for the lake of {} to move to this cluster; to go on without the former "
                                     "one's events, run `edgelog topic delete {}`",
                                     topic, ops::lakes_topic)};
}

Result<Millis> Lake::log_complete_from(const std::string& topic) {
  ASSERT(cluster_ != nullptr);
  TRY(cluster_->refresh(topic));
  const auto partitions = TAKE(ops::read_partitions(*cluster_, topic));
  return ops::log_complete_since_ms(*cluster_, partitions);
}

}  // namespace edgelog::streams
