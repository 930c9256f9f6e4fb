#include "common/http/admin.h"

#include <prometheus/text_serializer.h>

#include "common/json/writer.h"

namespace edgelog::http {
namespace {

std::string ready_body(const std::vector<std::pair<std::string, std::string>>& reasons,
                       const std::map<std::string, std::vector<std::string>>& notes) {
  std::string body = reasons.empty() ? R"({"ready":true,"reasons":{)" : R"({"ready":false,"reasons":{)";
  const auto add = [&body](std::string_view text) {
    if (body.back() != '{' && body.back() != '[') body += ',';
    json::append_string(body, text);
  };
  for (const auto& [subject, reason] : reasons) {
    add(subject);
    body += ":" + json::quoted(reason);
  }
  if (!notes.empty()) body += R"(},"notes":{)";
  for (const auto& [subject, lines] : notes) {
    add(subject);
    body += ":[";
    for (const std::string& line : lines) add(line);
    body += ']';
  }
  return body + "}}\n";
}

}  // namespace

void Readiness::set(const std::string& subject, std::string reason) {
  const std::lock_guard lock(mutex_);
  reasons_[subject] = std::move(reason);
}

void Readiness::clear(const std::string& subject) {
  const std::lock_guard lock(mutex_);
  reasons_.erase(subject);
}

void Readiness::report(const std::string& subject, const std::string& problem) {
  problem.empty() ? clear(subject) : set(subject, problem);
}

std::vector<std::pair<std::string, std::string>> Readiness::reasons() const {
  const std::lock_guard lock(mutex_);
  return {reasons_.begin(), reasons_.end()};
}

void Readiness::note(const std::string& subject, std::vector<std::string> notes) {
  const std::lock_guard lock(mutex_);
  if (notes.empty())
    notes_.erase(subject);
  else
    notes_[subject] = std::move(notes);
}

std::map<std::string, std::vector<std::string>> Readiness::notes() const {
  const std::lock_guard lock(mutex_);
  return notes_;
}

std::string prometheus_text(const MetricList& metrics) {
  std::map<std::string, prometheus::MetricFamily> families;
  for (const Metric& metric : metrics.all()) {
    auto& family = families[metric.name];
    family.name = metric.name;
    family.help = metric.help;
    family.type = metric.is_counter ? prometheus::MetricType::Counter : prometheus::MetricType::Gauge;
    prometheus::ClientMetric row;
    for (const auto& [name, value] : metric.labels) {
      prometheus::ClientMetric::Label label;
      label.name = name;
      label.value = value;
      row.label.push_back(std::move(label));
    }
    (metric.is_counter ? row.counter.value : row.gauge.value) = metric.read();
    family.metric.push_back(std::move(row));
  }
  std::vector<prometheus::MetricFamily> list;
  for (auto& family : families) list.push_back(std::move(family.second));
  return prometheus::TextSerializer().Serialize(list);
}

void serve_health(Server& server, const Readiness& readiness) {
  server.get("/healthz", [](const Request&) { return Answer{200, "application/json", "{\"healthy\":true}\n"}; });
  server.get("/readyz", [&readiness](const Request&) {
    const auto reasons = readiness.reasons();
    return Answer{reasons.empty() ? 200 : 503, "application/json", ready_body(reasons, readiness.notes())};
  });
}

Admin::Admin(const MetricList& metrics, const Readiness& readiness, ServerOptions options)
    : Server(std::move(options)) {
  serve_health(*this, readiness);
  get("/metrics",
      [&metrics](const Request&) { return Answer{200, prometheus_content_type, prometheus_text(metrics)}; });
}

}  // namespace edgelog::http
