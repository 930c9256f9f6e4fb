#include "edge-agent/manage/liaison.h"

#include <utility>

#include "common/base/recent_log.h"
#include "common/io/files.h"
#include "common/io/process.h"
#include "edge-agent/manage/shown_settings.h"
#include "edge-agent/mappings/shipped.h"

namespace edgelog::agent {
namespace {

Result<enrol::Key> read_authority(const AgentConfig& own) {
  const std::string& path = own.manage.ca_file.empty() ? own.uplink_tls.ca_file : own.manage.ca_file;
  if (path.empty()) return Error{Code::invalid, "it has no CA; enrol it, or set manage.ca_file"};
  const auto pem = TAKE(io::read_file(path));
  const auto certificate = enrol::Certificate::from_pem(pem);
  if (!certificate) return Error{Code::invalid, path + ": expected a certificate in PEM format"};
  return certificate->key();
}

Remarks remarks_of(const http::Readiness& readiness, const AgentConfig& own) {
  Remarks all;
  for (const auto& [subject, text] : readiness.reasons()) all.problems.push_back({subject, without_secrets(text, own)});
  for (const auto& [subject, texts] : readiness.notes())
    for (const std::string& text : texts) all.notes.push_back({subject, without_secrets(text, own)});
  return all;
}

// A file may call itself by the name of a mapping that ships.
std::string reported_mapping(const InputConfig& input) {
  const Mapping& mapping = input.mapping;
  if (find_shipped_mapping(input.mapping_source)) return mapping.name;
  return mapping.name + (mapping.extends.empty() ? " (a file)" : " (extends " + mapping.extends + ')');
}

}  // namespace

Liaison::Liaison(AgentConfig& own, const Program& program) : own_(own), program_(program) {
  if (!own.manage.enabled) return;
  log::keep_recent_lines();
  auto authority = read_authority(own);
  if (authority) {
    authority_ = std::move(*authority);
    return;
  }
  problem_ = "this site cannot take orders: " + authority.error().what;
  LOG(warning, "{}", problem_);
}

Result<Plan> Liaison::first_plan() {
  Plan plan = authority_ ? orders_.emplace(own_, *authority_).running() : own_plan(own_);
  TRY(changed_keys_.start(own_.data, plan.inputs, program_.launch));
  follow_inputs(plan.inputs);
  if (!authority_)
    for (InputConfig& input : own_.inputs) input.mapping = {};  // only orders need a second copy
  return plan;
}

void Liaison::follow_inputs(const std::vector<InputConfig>& inputs) {
  if (const fleet::Order* order = orders_ ? orders_->good() : nullptr;
      order != nullptr && std::exchange(checked_serial_, order->serial) != order->serial && orders_->runs_old_order())
    changed_keys_.add_old_bundle(order->bundle, inputs);
  changed_keys_.update(inputs);
  mappings_.clear();
  for (const InputConfig& input : inputs) mappings_[input.name] = reported_mapping(input);
}

void Liaison::start(const Ports& ports) {
  ports_.emplace(ports);
  reporter_.emplace(ports.driver, program_.version.number, own_.site, ports.inputs.box(), io::random_seed());
  std::optional<enrol::Key> of_upgrades;
  if (!program_.launch.key.empty())
    if (auto authority = read_authority(own_)) of_upgrades = std::move(*authority);
  upgrades_.emplace(own_, program_, std::move(of_upgrades),
                    Upgrades::Ports{ports.loop, ports.driver, ports.inputs, ports.stop});
  reporter_->show(upgrades_->status());
  reporter_->show_mappings(mappings_);
  ports.board.show_changed_keys(changed_keys_.problem());
  ports.driver.on_document([this](uplink::Carried document) { document_came(document); });
  if (!orders_ || !authority_) return;
  questions_.emplace(Questions::Sources{own_, *orders_, ports.inputs}, *authority_, reporter_->run());
  orders_->start({ports.inputs, ports.driver, *reporter_});
}

// Renewal may have replaced the CA, whose former key must sign nothing more.
void Liaison::follow_authority() {
  if (!orders_ && program_.launch.key.empty()) return;
  const auto present = read_authority(own_);
  if (!present || (authority_ && authority_->fingerprint() == present->fingerprint())) return;
  authority_ = *present;
  upgrades_->trust(*present);
  if (orders_) orders_->trust(*present);
  if (questions_) questions_->trust(*present);
}

void Liaison::document_came(uplink::Carried document) {
  follow_authority();
  upgrades_->document_came(document);
  reporter_->show(upgrades_->status());
  reporter_->show_coverage(ports_->inputs.coverage_page(true));
  if (document.kind == uplink::Document::report_request) return reporter_->send();
  if (!orders_ || !questions_ || document.text.size() > uplink::signed_bytes_max) return;
  // The former version might not load what a new one has accepted. The gateway sends the order again.
  if (document.kind == uplink::Document::order && !upgrades_->is_between_versions())
    return orders_->receive(document.text);
  if (document.kind != uplink::Document::question) return;
  if (const auto answer = questions_->answer(document.text))
    ports_->driver.publish_document({uplink::Document::answer, *answer});
}

void Liaison::tend(bool connected) {
  if (!std::exchange(was_connected_, connected) && connected) follow_authority();
  ports_->board.show_orders(orders_ ? orders_->problem() : problem_, orders_ ? orders_->ignored() : "");
  if (orders_) follow_inputs(orders_->running().inputs);
  reporter_->show_mappings(mappings_);
  ports_->board.show_changed_keys(changed_keys_.problem());
  Remarks remarks = remarks_of(ports_->board.readiness(), own_);
  if (!program_.launch.note.empty()) remarks.notes.push_back({"program", program_.launch.note});
  if (orders_) orders_->tend(remarks.problems, connected);
  upgrades_->tend(remarks.problems);
  reporter_->show(upgrades_->status());
  reporter_->show_writes(ports_->board.writes().steady_bytes_per_day());
  reporter_->show_coverage(ports_->inputs.coverage_page(connected));
  reporter_->observe(remarks, connected);
}

}  // namespace edgelog::agent
