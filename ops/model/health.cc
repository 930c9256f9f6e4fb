#include "ops/model/health.h"

#include "common/fleet/suspended_upgrade.h"

namespace edgelog::ops {
namespace {

template <class T>
std::shared_ptr<const T> shared_or_null(std::optional<T> value) {
  return value ? std::make_shared<const T>(std::move(*value)) : nullptr;
}

// A signed text begins with the line of its signature, which only the site checks.
std::string_view after_signature(std::string_view signed_text) {
  return signed_text.substr(signed_text.find('\n') + 1);
}

std::optional<OrderedUpgrade> ordered_upgrade(std::string_view signed_text) {
  if (signed_text.empty()) return std::nullopt;
  if (signed_text.starts_with(fleet::suspended_upgrade_prefix)) {  // No site receives it, so it has no hash.
    const std::string_view version = signed_text.substr(fleet::suspended_upgrade_prefix.size());
    return OrderedUpgrade{"", std::string(fleet::is_version_number(version) ? version : "")};
  }
  const auto order = fleet::decode_upgrade_order(after_signature(signed_text));
  const auto named = order ? fleet::decode_release(after_signature(order->signed_release)) : std::nullopt;
  return OrderedUpgrade{fleet::short_hash(signed_text), named ? named->version.number : ""};
}

}  // namespace

void Healths::add(const EventView& record) {
  using fleet::Kind;
  backups_.add(record.key(), record.value());
  const auto key = fleet::parse_key(record.key());
  if (!key || (key->kind != Kind::report && key->kind != Kind::labels && key->kind != Kind::upgrade)) return;
  if (entries_.size() >= Fleet::agents_max && !entries_.contains(key->agent)) return;
  Entry& entry = entries_[key->agent];
  if (key->kind == Kind::report)
    entry.health = shared_or_null(fleet::decode_report_record(record.value()));
  else if (key->kind == Kind::upgrade)
    entry.upgrade_order = shared_or_null(ordered_upgrade(record.value()));
  else
    entry.labels = shared_or_null(fleet::decode_labels(record.value()));
  if (!entry.health && !entry.labels && !entry.upgrade_order) entries_.erase(key->agent);
}

void Healths::attach(SiteRegister& sites) const {
  for (const auto& [agent, entry] : entries_) sites.set_labels(agent, entry.labels);
}

void Healths::attach(std::vector<Agent>& agents) const {
  for (Agent& agent : agents) {
    const auto found = entries_.find(agent.name);
    if (found == entries_.end()) continue;
    agent.labels = found->second.labels;
    agent.upgrade_order = found->second.upgrade_order;
    // An agent that went back to 0.3 leaves its last report behind.
    const auto& health = found->second.health;
    const std::string& software = agent.report->software;
    if (health && (software.empty() || health->twin || health->report.version == software)) agent.health = health;
  }
}

}  // namespace edgelog::ops
