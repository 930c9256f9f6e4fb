#include "lake/reader/offers.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "common/client/metadata.h"
#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/wire/metadata.h"
#include "lake/reader/batches.h"
#include "ops/kafka/table_writer.h"

namespace edgelog::ops {
namespace {

constexpr std::size_t offers_max = 100, offered_urls_max = 8;

using OffersByLake = std::map<std::string, Offer>;

LostHistory lost_history_in(const json::Object& lost) {
  const auto time_ms = [&lost](std::string_view name) {
    return std::clamp(lost.integer(name), INT64_MIN / 4, INT64_MAX / 4);
  };
  return {lost.text("table"),    lost.text("topic_id"),        time_ms("from_ms"),      time_ms("until_ms"),
          time_ms("noticed_ms"), time_ms("complete_since_ms"), time_ms("retention_ms"), lost.is_true("has_former_log")};
}

std::string lost_history_json(const LostHistory& lost) {
  json::Builder out;
  out.text("table", lost.table).text("topic_id", lost.topic_id).integer("from_ms", lost.from_ms);
  out.integer("until_ms", lost.until_ms).integer("noticed_ms", lost.noticed_ms);
  out.integer("complete_since_ms", lost.complete_since_ms).integer("retention_ms", lost.retention_ms);
  return out.boolean("has_former_log", lost.has_former_log).json();
}

FormerTopic former_topic_in(const json::Object& told) {
  FormerTopic former;
  const std::string id = text::from_hex(told.text("id")).value_or("");
  if (id.size() == former.id.size()) std::ranges::copy(as_bytes(id), former.id.begin());
  for (const json::Value& end : told.array("ends")) former.ends.push_back(text::number_in<std::int64_t>(end.raw));
  return former;
}

std::string former_topic_json(const FormerTopic& former) {
  const std::string ends = fmt::format("[{}]", fmt::join(former.ends, ","));
  return json::Builder().text("id", text::hex(as_text(former.id))).raw("ends", ends).json();
}

KeptTopic kept_topic_in(const json::Object& table) {
  KeptTopic kept{table.integer("retention_ms"), table.integer("complete_since_ms"), table.integer("senders_since_ms")};
  if (table.has("oldest_ms")) kept.oldest_ms = table.integer("oldest_ms");
  if (table.has("epoch")) kept.epoch = table.integer("epoch");
  kept.lost_until_ms = table.integer("lost_until_ms");
  kept.is_awaited = table.has("awaited");
  kept.has_results = table.has("results");
  kept.table = table.text("table");
  kept.topic_id = table.text("topic_id");
  if (table.has("lost")) kept.lost = lost_history_in(table.object("lost"));
  if (table.has("former")) kept.former = former_topic_in(table.object("former"));
  return kept;
}

// Returns false if there is no room for it.
bool take_offer(const record::RecordView& stored, OffersByLake& offers) {
  const std::string lake(as_text(stored.key.value_or(Bytes{})));
  offers.erase(lake);
  const auto root = json::Object::parse(as_text(stored.value.value_or(Bytes{})));
  if (!root || !(root->has("urls") || root->has("topics"))) return true;
  if (offers.size() >= offers_max) return false;
  Offer& offer = offers[lake];
  offer.lake = lake;
  offer.is_withdrawn = root->is_true("withdrawn");
  for (const json::Value& url : root->array("urls", offered_urls_max)) offer.urls.emplace_back(url.text);
  for (const json::Object& table : root->objects("topics")) offer.topics[table.text("name")] = kept_topic_in(table);
  return true;
}

// Code::not_found if there is no such topic.
Result<NodeId> leader_of_offers(Cluster& cluster) {
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.topics.emplace().push_back({{}, std::string(lakes_topic)});
  const auto response =
      TAKE(cluster.ask<wire::MetadataResponse>(Cluster::any_node, request, client::metadata_version_max));
  if (response.topics.empty()) return Error{Code::not_found, lakes_topic};
  const wire::ErrorCode code = response.topics[0].error_code;
  if (code == wire::ErrorCode::topic_authorization_failed) return Error{Code::denied, lakes_topic};
  if (code != wire::ErrorCode::unknown_topic_or_partition) TRY(check(code, lakes_topic));
  if (response.topics[0].partitions.empty()) return Error{Code::not_found, lakes_topic};
  return response.topics[0].partitions[0].leader_id;
}

// The topic is only compacted, so it begins at offset 0.
Status fetch_offers(Cluster& cluster, OffersByLake& offers) {
  const auto leader = TAKE(leader_of_offers(cluster));
  bool has_all = true;
  const auto take = [&](std::int64_t, std::int64_t, const record::RecordView& one) {
    has_all = take_offer(one, offers) && has_all;
  };
  LogPlace place{lakes_topic, PartitionIndex{0}, 0, leader};
  for (std::int64_t end = 1; place.offset < end;) {
    const auto batches = TAKE(fetch_batches(cluster, place, 1 << 20));
    if (batches.all.empty()) break;
    TRY(batches.visit_records(take));
    place.offset = std::max(place.offset + 1, batches.all.back().header.next_offset().value());
    end = batches.high_watermark;
  }
  if (has_all) return Ok{};
  return Error{Code::invalid, fmt::format("{} announces more than {} lakes; check who may write it, and delete it, so "
                                          "that your lakes create it again",
                                          lakes_topic, offers_max)};
}

std::string encode_kept_topic(const std::string& name, const KeptTopic& kept) {
  json::Builder table;
  table.text("name", name).integer("retention_ms", kept.retention_ms);
  table.integer("complete_since_ms", kept.complete_since_ms).integer("senders_since_ms", kept.senders_since_ms);
  table.integer("lost_until_ms", kept.lost_until_ms).integer("epoch", kept.epoch);
  if (kept.oldest_ms) table.integer("oldest_ms", *kept.oldest_ms);
  if (kept.is_awaited) table.boolean("awaited", true);
  if (kept.has_results) table.boolean("results", true);
  if (!kept.table.empty()) table.text("table", kept.table).text("topic_id", kept.topic_id);
  if (kept.lost) table.raw("lost", lost_history_json(*kept.lost));
  if (kept.former) table.raw("former", former_topic_json(*kept.former));
  return table.json();
}

// Version 0.8 passes over a record without `urls`.
std::string encode_offer(const Offer& offer) {
  std::vector<std::string> urls, topics;
  for (const std::string& url : offer.urls) urls.push_back(json::quoted(url));
  for (const auto& [name, kept] : offer.topics) topics.push_back(encode_kept_topic(name, kept));
  json::Builder out;
  out.integer("v", 1);
  if (!urls.empty()) out.array("urls", urls);
  if (offer.is_withdrawn) out.boolean("withdrawn", true);
  return out.array("topics", topics).json();
}

}  // namespace

void add_loss(KeptTopic& kept, const LostHistory& lost) {
  if (lost.from_ms >= lost.until_ms) return;
  LostHistory both = kept.lost && kept.lost->from_ms <= lost.from_ms ? *kept.lost : lost;
  both.until_ms = std::max(lost.until_ms, kept.lost.value_or(lost).until_ms);
  both.noticed_ms = lost.noticed_ms;
  kept.lost = both;
}

Status write_offers(Cluster& cluster, const std::vector<Offer>& offers) {
  if (offers.empty()) return Ok{};
  TRY(ensure_table(cluster, lakes_topic));
  TableWriter writer(cluster, lakes_topic);
  for (const Offer& offer : offers) writer.put(offer.lake, encode_offer(offer));
  return writer.flush();
}

Result<std::vector<Offer>> read_offers(Cluster& cluster) {
  auto offers = read_offers_or_denial(cluster);
  if (!offers && offers.error().code == Code::denied) return std::vector<Offer>();
  return offers;
}

Result<std::vector<Offer>> read_offers_or_denial(Cluster& cluster) {
  OffersByLake by_lake;
  const Status read = cluster.retrying([&] { return fetch_offers(cluster, by_lake); });
  if (!read && read.error().code != Code::not_found) return read.error();
  std::vector<Offer> offers;
  for (auto& [lake, offer] : by_lake) offers.push_back(std::move(offer));
  return offers;
}

std::vector<Offer> offers_of(std::vector<Offer> offers, const std::string& topic, QueryResults results) {
  std::erase_if(offers, [&](const Offer& offer) {
    const auto kept = offer.topics.find(topic);
    return offer.urls.empty() || kept == offer.topics.end() ||
           (kept->second.has_results && results == QueryResults::left_out);
  });
  std::ranges::stable_sort(offers, {}, [&](const Offer& offer) {
    const KeptTopic& kept = offer.topics.at(topic);
    return std::pair(kept.oldest_ms.value_or(INT64_MAX), kept.complete_since_ms);
  });
  return offers;
}

}  // namespace edgelog::ops
