#include "cli/fleet/order_sender.h"

#include <fmt/core.h>

#include <algorithm>

#include "ops/adapters/terminal.h"
#include "ops/kafka/writer.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

using fleet::OrderState;

constexpr std::size_t orders_signed_at_once = 500;
constexpr Duration report_poll = milliseconds(250);
constexpr std::int64_t serial_max = std::int64_t{1} << 62;

bool has_ended(OrderState state) { return state != OrderState::trial && state != OrderState::waiting; }

// A site that cannot verify an order says so in a note, with the order's hash.
const fleet::Remark* note_of_ignoring(const KnownSite& site) {
  if (!site.record || !site.order) return nullptr;
  for (const fleet::Remark& note : site.record->report.notes)
    if (note.subject == "order" && note.text.find(site.order->hash) != std::string::npos) return &note;
  return nullptr;
}

std::int64_t next_serial(const KnownSite& site) {
  return serial_after(std::max(site.record ? site.record->report.last.serial : 0, site.order ? site.order->serial : 0));
}

std::optional<SiteOutcome> outcome_of(const KnownSite& site, const std::string& digest) {
  if (!site.record || !site.order || site.order->digest != digest)
    return SiteOutcome{"replaced", "another command has changed its order"};
  if (const fleet::Remark* note = note_of_ignoring(site)) return SiteOutcome{"ignored", note->text};
  if (has_open_order(site)) return std::nullopt;
  const fleet::OrderStatus& last = site.record->report.last;
  if (last.serial != site.order->serial) return SiteOutcome{"replaced", "it has got a newer order"};
  return SiteOutcome{std::string(fleet::name_of(last.state)), last.reason, last.messages};
}

SiteOutcome overdue(const KnownSite& site) {
  const bool received = site.record && site.order && site.record->report.last.serial == site.order->serial;
  if (!received) return {"silent", "it has not confirmed the order"};
  const std::string& reason = site.record->report.last.reason;
  return {"silent", reason.empty() ? "its trial has not ended; only connected time counts" : reason};
}

}  // namespace

std::int64_t serial_after(std::int64_t seen) {
  return std::max(io::wall_now().value(), std::min(seen, serial_max) + 1);
}

Status write_signed(Cluster& cluster, const Signer& signer, const std::vector<std::string>& keys,
                    const std::vector<std::string>& documents) {
  Writer writer(cluster, std::string(fleet::sites_topic));
  const auto signed_texts = TAKE(signer.sign(documents));
  for (std::size_t i = 0; i < keys.size(); ++i)
    TRY(writer.add(PartitionIndex{0}, as_bytes(keys[i]), as_bytes(signed_texts[i])));
  return writer.flush();
}

Status withdraw_orders(Cluster& cluster, fleet::Kind kind, const std::vector<std::string>& agents) {
  Writer writer(cluster, std::string(fleet::sites_topic));
  for (const std::string& agent : agents)
    TRY(writer.add(PartitionIndex{0}, as_bytes(fleet::key_of(kind, agent)), std::nullopt));
  return writer.flush();
}

bool has_open_order(const KnownSite& site) {
  if (!site.order || !site.record || note_of_ignoring(site) != nullptr) return false;
  const fleet::OrderStatus& last = site.record->report.last;
  return site.order->serial > last.serial || (site.order->serial == last.serial && !has_ended(last.state));
}

bool OrderSender::is_current(const PlannedSite& site) const {
  const KnownSite& known = log.site(site.row.agent);
  return known.record && known.record->report.running.digest == site.digest &&
         known.record->report.last.state == OrderState::applied && !has_open_order(known);
}

bool OrderSender::is_under_way(const PlannedSite& site) const {
  const KnownSite& known = log.site(site.row.agent);
  return known.order && known.order->digest == site.digest && known.order->allow_loss == allow_loss &&
         has_open_order(known);
}

Status OrderSender::send(Sites sites) const {
  const std::string author = author_name();
  while (!sites.empty()) {
    std::vector<std::string> keys, documents;
    for (; !sites.empty() && keys.size() < orders_signed_at_once; sites = sites.subspan(1)) {
      const PlannedSite& site = *sites.front();
      if (is_under_way(site)) continue;
      keys.push_back(fleet::key_of(fleet::Kind::order, site.row.agent));
      documents.push_back(fleet::encode(fleet::Order{site.row.agent, next_serial(log.site(site.row.agent)), author,
                                                     trial, *site.bundle, allow_loss}));
    }
    TRY(write_signed(cluster, signer, keys, documents));
    show_progress(fmt::format("Signing: {} left", plural(std::ssize(sites), "order")));
  }
  return log.read_on();
}

Result<Outcomes> OrderSender::await(Sites sites, const std::string& title) const {
  const Instant give_up = io::boottime_now() + trial + timeout;
  std::vector<const PlannedSite*> open(sites.begin(), sites.end());
  Outcomes outcomes;
  while (true) {
    std::erase_if(open, [&](const PlannedSite* site) {
      auto outcome = outcome_of(log.site(site->row.agent), site->digest);
      if (outcome) outcomes[site->row.agent] = std::move(*outcome);
      return outcome.has_value();
    });
    if (open.empty() || io::boottime_now() >= give_up) break;
    show_progress(
        fmt::format("{}: waiting for {} of {}", title, count_text(std::ssize(open)), count_text(std::ssize(sites))));
    cluster.pause(report_poll);
    // A broker that restarts meanwhile must not end a rollout.
    if (const Status read = log.read_on(); !read && read.error().code != Code::timeout) return read.error();
  }
  if (!open.empty()) TRY(log.read_on());
  for (const PlannedSite* site : open) {
    const KnownSite& known = log.site(site->row.agent);
    outcomes[site->row.agent] = outcome_of(known, site->digest).value_or(overdue(known));
  }
  return outcomes;
}

}  // namespace edgelog::ops::cli
