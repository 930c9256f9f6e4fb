#include "cli/model/health.h"

namespace edgelog::cli {
namespace {

template <class T>
std::shared_ptr<const T> shared_or_null(std::optional<T> value) {
  return value ? std::make_shared<const T>(std::move(*value)) : nullptr;
}

}  // namespace

void Healths::add(const EventView& record) {
  const auto key = fleet::parse_key(record.key());
  if (!key || (key->kind != fleet::Kind::report && key->kind != fleet::Kind::labels)) return;
  if (entries_.size() >= Fleet::agents_max && !entries_.contains(key->agent)) return;
  Entry& entry = entries_[key->agent];
  if (key->kind == fleet::Kind::report)
    entry.health = shared_or_null(fleet::decode_report_record(record.value()));
  else
    entry.labels = shared_or_null(fleet::decode_labels(record.value()));
  if (!entry.health && !entry.labels) entries_.erase(key->agent);
}

void Healths::attach(SiteRegister& sites) const {
  for (const auto& [agent, entry] : entries_) sites.set_labels(agent, entry.labels);
}

void Healths::attach(std::vector<Agent>& agents) const {
  for (Agent& agent : agents) {
    const auto found = entries_.find(agent.name);
    if (found == entries_.end()) continue;
    agent.labels = found->second.labels;
    // An agent that went back to 0.3 leaves its last report behind.
    const auto& health = found->second.health;
    const std::string& software = agent.report->software;
    if (health && (software.empty() || health->twin || health->report.version == software)) agent.health = health;
  }
}

}  // namespace edgelog::cli
