#include "cli/fleet/site_log.h"

#include <fmt/core.h>

#include "common/enrol/signed.h"
#include "common/fleet/order.h"
#include "common/fleet/suspended_upgrade.h"
#include "ops/adapters/terminal.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

bool show_reading(const std::string& topic, std::int64_t left) {
  show_progress(fmt::format("Reading {}: {} left", topic, plural(left, "record")));
  return true;
}

std::optional<SentUpgrade> sent_upgrade(std::string_view signed_text) {
  // It is for no files, so the next command replaces or withdraws it.
  if (signed_text.starts_with(fleet::suspended_upgrade_prefix))
    return SentUpgrade{0, fleet::short_hash(signed_text), "", "", "", ""};
  const auto order = fleet::decode_upgrade_order(enrol::unverified_document(signed_text));
  const auto named = order ? fleet::decode_release(enrol::unverified_document(order->signed_release)) : std::nullopt;
  if (!order || !named) return std::nullopt;
  return SentUpgrade{order->serial, fleet::short_hash(signed_text), fleet::short_hash(fleet::encode(*named)),
                     named->sha256, order->download.sha256,         order->download.base};
}

}  // namespace

SiteLog::SiteLog(Cluster& cluster)
    : cluster_(cluster),
      follower_(cluster, std::string(fleet::sites_topic)),
      survey_(cluster, {.fleet = true, .losses = false}, show_reading) {}

Status SiteLog::read_on() {
  if (!cluster_.topic(fleet::sites_topic))
    return Error{Code::not_found,
                 fmt::format("there is no topic {}, or this login may not see it; a gateway creates it "
                             "when the first agent of 0.4 or later connects",
                             fleet::sites_topic)};
  const Reader::Visit take = [this](const EventView& record) {
    add(record);
    return true;
  };
  Status read = follower_.read_on(take);
  if (read || read.error().code != Code::corrupt) return read;
  sites_.clear();
  downloads_.clear();
  return follower_.read_on(take);
}

void SiteLog::add(const EventView& record) {
  if (const auto sha256 = fleet::download_of_key(record.key())) {
    downloads_.erase(*sha256);
    if (auto entry = fleet::decode_stored_download(*sha256, record.value()))
      downloads_.emplace(*sha256, std::move(*entry));
    return;
  }
  if (record.key().starts_with(silence_prefix))
    sites_[std::string(record.key().substr(silence_prefix.size()))].silent_with = record.value();
  const auto key = fleet::parse_key(record.key());
  if (!key) return;
  KnownSite& site = sites_[key->agent];
  if (key->kind == fleet::Kind::report) site.record = fleet::decode_report_record(record.value());
  if (key->kind == fleet::Kind::report) site.silent_with.clear();
  if (key->kind == fleet::Kind::labels) site.labels = fleet::decode_labels(record.value()).value_or(fleet::Labels{});
  if (key->kind == fleet::Kind::upgrade) site.upgrade = sent_upgrade(record.value());
  if (key->kind != fleet::Kind::order) return;
  site.order.reset();
  if (const auto order = fleet::decode_order(enrol::unverified_document(record.value())))
    site.order = SentOrder{order->serial, order->bundle.digest(), fleet::short_hash(record.value()), order->allow_loss};
}

Status SiteLog::refresh_online() {
  auto snapshot = TAKE(survey_.take());
  if (snapshot.agents.empty() && !snapshot.unreadable.empty()) return Error{Code::io, snapshot.unreadable.front()};
  online_.clear();
  for (const Agent& agent : snapshot.agents)
    if (agent.connected()) online_.insert(agent.name);
  snapshot_ = std::move(snapshot);
  return Ok{};
}

const KnownSite& SiteLog::site(const std::string& agent) const {
  static const KnownSite unknown_site;
  const auto found = sites_.find(agent);
  return found == sites_.end() ? unknown_site : found->second;
}

std::string SiteLog::obstacle(const std::string& agent) const {
  const auto& record = site(agent).record;
  if (!record) return "no agent of this name has reported; check the name, or enrol the site";
  if (record->twin) return "two machines use this name; enrol one of them under another";
  if (record->report.managed) return "";
  for (const fleet::Remark& problem : record->report.problems)
    if (problem.subject == "order") return problem.text;
  return "it is not managed; run `sudo edgelog-agent manage on` there";
}

}  // namespace edgelog::ops::cli
