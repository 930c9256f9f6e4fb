#pragma once
// One connector as the worker sees it: a supervised job and its counters.
#include <atomic>
#include <functional>
#include <string>

#include "common/worker/job.h"
#include "connect/port/report.h"

namespace edgelog::connect {

class Connector {
 public:
  using Run = std::function<Status(Report& report, const std::atomic<bool>& stop)>;
  Connector(std::string kind, std::string name, std::string from, std::string to, Run run, http::Readiness& readiness);

  worker::Job& job() { return job_; }
  const std::string& kind() const { return job_.kind(); }
  const std::string& name() const { return job_.name(); }
  const std::string& from() const { return from_; }
  const std::string& to() const { return to_; }
  const Report& report() const { return report_; }
  worker::JobStatus status() const { return job_.status(); }
  // `with_kind` adds a label, for a source that has the name of a sink.
  void list_metrics(MetricList& list, bool with_kind) const;

  bool keeps_imports = false;  // It is a sink that stores imported history. Set before it starts.

 private:
  std::string from_, to_;
  Report report_;
  worker::Job job_;  // last: its thread uses the report
};

}  // namespace edgelog::connect
