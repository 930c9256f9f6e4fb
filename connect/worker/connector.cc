#include "connect/worker/connector.h"

#include <utility>

namespace edgelog::connect {

Connector::Connector(std::string kind, std::string name, std::string from, std::string to, Run run,
                     http::Readiness& readiness)
    : from_(std::move(from)),
      to_(std::move(to)),
      job_(
          std::move(kind), std::move(name),
          [this, work = std::move(run)](worker::Job&, const std::atomic<bool>& stop) { return work(report_, stop); },
          readiness, &report_.waiting) {
  report_.state = [this](const std::string& state, const std::string& reason) { job_.set_state(state, reason); };
}

void Connector::list_metrics(MetricList& list, bool with_kind) const {
  MetricList::Labels labels{{"connector", name()}};
  if (with_kind) labels.emplace_back("kind", kind());
  if (kind() == "source")
    list.add("edgelog_connect_retained_wal_bytes", "WAL that PostgreSQL keeps for the replication slot.",
             report_.retained_wal, labels);
  list.add("edgelog_connect_records_total", "Records that were written to their destination.", report_.records, labels);
  list.add("edgelog_connect_lag_records", "Records in the log that are not written yet.", report_.lag, labels);
  list.add("edgelog_connect_dead_letters_total", "Records that could not be written and went to the dead-letter topic.",
           report_.dead_letters, labels);
  list.add("edgelog_connect_misfits_total", "Values that did not fit their column.", report_.misfits, labels);
  list.add("edgelog_connect_missing_records_total", "Records or changes that were gone before they were read.",
           report_.missing, labels);
  list.add("edgelog_connect_fenced_batches_total", "Batches that another worker had written already.", report_.fenced,
           labels);
  list.add("edgelog_connect_waiting_seconds", "Seconds since the connector last worked; 0 while it does.",
           report_.waiting, labels);
}

}  // namespace edgelog::connect
