#include "cloud-broker/adapters/metrics.h"

#include "cloud-broker/server/tiering/tier_service.h"
#include "common/wire/apis.h"

namespace edgelog::broker {

namespace {

void list_connections(MetricList& list, const io::TcpServerMetrics& m) {
  list.add("edgelog_broker_connections", "open connections", m.connections);
  list.add("edgelog_broker_connections_accepted_total", "connections accepted", m.accepted);
  list.add("edgelog_broker_connections_timed_out_total", "connections closed after a timeout", m.timed_out);
  list.add("edgelog_broker_connections_shed_total", "connections closed to free memory", m.shed);
  list.add("edgelog_broker_connections_turned_away_total",
           "connections closed before a login: TLS failed, or a limit was exceeded", m.turned_away);
  list.add("edgelog_broker_bad_frames_total", "requests with an invalid length", m.bad_frames);
  list.add("edgelog_broker_received_bytes_total", "bytes received from clients", m.bytes_in);
  list.add("edgelog_broker_sent_bytes_total", "bytes sent to clients", m.bytes_out);
  list.add("edgelog_broker_connection_memory_bytes", "half-received requests and unsent responses", m.memory_bytes);
}

void list_requests(MetricList& list, const BrokerMetrics& m) {
  for (const wire::Api& api : wire::apis()) {
    const auto key = static_cast<std::size_t>(api.key);
    if (key >= m.requests.size()) continue;
    list.add("edgelog_broker_requests_total", "requests by API", m.requests[key], {{"api", api.name}});
  }
  list.add("edgelog_broker_malformed_requests_total", "requests that could not be read", m.malformed);
  list.add("edgelog_broker_unsupported_requests_total", "requests of an API or version that is not served",
           m.unsupported);
  list.add("edgelog_broker_logins_total", "logins on `listeners`", m.logins, {{"result", "success"}});
  list.add("edgelog_broker_logins_total", "logins on `listeners`", m.failed_logins, {{"result", "failure"}});
  list.add("edgelog_broker_denials_total", "requests that lacked a right", m.denials);
  list.add("edgelog_broker_produced_batches_total", "record batches received from clients", m.produced_batches);
  list.add("edgelog_broker_produced_records_total", "records received from clients", m.produced_records);
  list.add("edgelog_broker_produced_bytes_total", "bytes of record batches received from clients", m.produced_bytes);
  list.add("edgelog_broker_produce_errors_total", "partitions of Produce requests that were refused", m.produce_errors);
  list.add("edgelog_broker_fetched_bytes_total", "bytes of record batches sent to consumers", m.fetched_bytes);
  list.add("edgelog_broker_fetch_errors_total", "partitions of Fetch requests that were refused", m.fetch_errors);
  list.add("edgelog_broker_parked_fetches", "Fetch requests that wait for data", m.parked_fetches);
  list.add("edgelog_broker_waiting_produces", "Produce requests that wait for the disk", m.waiting_produces);
  list.add("edgelog_broker_topics", "topics", m.topics);
  list.add("edgelog_broker_groups", "consumer groups", m.groups);
  list.add("edgelog_broker_group_members", "members of consumer groups", m.members);
  list.add("edgelog_broker_group_steps_total", "steps of group coordinators", m.group_steps);
  list.add("edgelog_broker_offset_commits_total", "offsets committed by groups", m.offset_commits);
}

void list_limits(MetricList& list, const BrokerMetrics& m, const io::TcpServerMetrics& tcp) {
  const auto refused = [&] {
    return static_cast<double>(tcp.refused.value() + m.connections_limited.value() +
                               m.user_connections_limited.value());
  };
  list.add(
      {"edgelog_broker_connections_refused_total", "connections closed because there are too many", {}, true, refused});
  const std::string throttled = "edgelog_broker_throttled_total",
                    waits = "responses that made a client wait for its quota";
  list.add(throttled, waits, m.throttled_produces, {{"api", "Produce"}});
  list.add(throttled, waits, m.throttled_fetches, {{"api", "Fetch"}});
  const std::string limited = "edgelog_broker_limited_total",
                    help = "connections and new groups that a limit cost clients";
  list.add(limited, help, m.connections_limited, {{"limit", "connections_max"}});
  list.add(limited, help, m.user_connections_limited, {{"limit", "user_connections_max"}});
  list.add(limited, help, m.groups_limited, {{"limit", "group.groups_max"}});
}

void list_transactions(MetricList& list, const BrokerMetrics& m) {
  const std::string ended = "edgelog_broker_transactions_total", help = "transactions completed by this coordinator";
  list.add(ended, help, m.transactions_committed, {{"result", "commit"}});
  list.add(ended, help, m.transactions_aborted, {{"result", "abort"}});
  list.add("edgelog_broker_transaction_timeouts_total", "transactions aborted after their timeout",
           m.transactions_timed_out);
  list.add("edgelog_broker_transactional_ids", "transactional ids that this broker coordinates", m.transactional_ids);
  list.add("edgelog_broker_open_transactions", "transactions that are ongoing or lack markers", m.open_transactions);
  list.add("edgelog_broker_stable_offset_blocked_seconds",
           "longest time for which one transaction has blocked a partition led here", m.stable_offset_blocked_seconds);
  const auto age = [&m] {
    const std::int64_t start = m.oldest_transaction_start_ms.value();
    return start == 0 ? 0.0 : static_cast<double>(std::max<std::int64_t>(0, io::wall_now().value() - start)) / 1000;
  };
  list.add({"edgelog_broker_oldest_transaction_seconds",
            "age of the oldest open transaction; read_committed consumers wait for it",
            {},
            false,
            age});
}

void list_store(MetricList& list, const StoreMetrics& m) {
  list.add("edgelog_broker_rounds_total", "commit rounds: one sync for what a turn appended", m.rounds);
  list.add("edgelog_broker_journal_bytes_total", "bytes written to the journal", m.journal_bytes);
  list.add("edgelog_broker_direct_bytes_total", "bytes synced in their segments, without the journal", m.direct_bytes);
  list.add("edgelog_broker_appended_bytes_total", "bytes appended to partitions", m.appended_bytes);
  list.add("edgelog_broker_appended_batches_total", "batches appended to partitions", m.appended_batches);
  list.add("edgelog_broker_duplicates_total", "duplicate batches, not stored again", m.duplicates);
  list.add("edgelog_broker_refused_full_total", "appends refused: disk full", m.refused_full);
  list.add("edgelog_broker_checkpoints_total", "checkpoints", m.checkpoints);
  list.add("edgelog_broker_segments_deleted_total", "segments deleted", m.segments_deleted);
  list.add("edgelog_broker_compactions_total", "segments compacted", m.compactions);
  list.add("edgelog_broker_producers_evicted_total", "producer ids evicted: limit reached", m.producers_evicted);
  list.add("edgelog_broker_recovered_batches_total", "batches replayed from the journal at start", m.recovered_batches);
  list.add("edgelog_broker_recovered_cut_bytes_total", "bytes truncated at start: incomplete writes",
           m.recovered_cut_bytes);
  list.add("edgelog_broker_producer_ids", "producer ids remembered", m.producer_ids);
  list.add("edgelog_broker_disk_free_bytes", "bytes free on the data directory's disk", m.free_bytes);
  list.add("edgelog_broker_disk_full", "1 while writes are refused: disk full", m.full);
  list.add("edgelog_broker_partitions", "partitions", m.partitions);
  list.add("edgelog_broker_damaged_partitions", "damaged partitions, not served", m.damaged_partitions);
  list.add("edgelog_broker_pending_bytes", "bytes appended, not yet written to disk", m.pending_bytes);
}

}  // namespace

void list_metrics(MetricList& list, ShardLoop& node, const Durations& syncs) {
  list_connections(list, node.connections());
  list_requests(list, node.shard().metrics());
  list_limits(list, node.shard().metrics(), node.connections());
  list_transactions(list, node.shard().metrics());
  list_store(list, node.shard().store().metrics());
  const std::string times = "edgelog_broker_request_seconds";
  const std::string help = "from the last byte of a request to its answer; a Fetch may wait for data";
  list_durations(list, times, help, node.times().produces(), {{"api", "Produce"}});
  list_durations(list, times, help, node.times().fetches(), {{"api", "Fetch"}});
  list_durations(list, "edgelog_broker_sync_seconds", "one fdatasync", syncs);
}

void watch_readiness(Shard& shard, http::Readiness& readiness) {
  readiness.note("transactions", shard.notes());
  std::vector<std::string> bucket_notes = shard.tier().notes();
  std::erase(bucket_notes, shard.tier().overdue());
  readiness.note("bucket", std::move(bucket_notes));
  readiness.report("uploads", shard.tier().overdue());
  readiness.note("limits", shard.limit_notes());
  readiness.report("disk", shard.store().full() ? "full: appends are refused until space returns. Add space, shorten a "
                                                  "retention with `edgelog topic set`, or delete a topic."
                                                : "");
  const auto damaged = shard.store().metrics().damaged_partitions.value();
  // An only replica with a missing or unreadable file does not count as damaged, but its coordinator has given up.
  const std::vector<std::string> unread = shard.unreadable_coordinators();
  std::string partitions;
  if (damaged > 0)
    partitions = std::to_string(damaged) + " damaged; the log names them";
  else if (!unread.empty())
    partitions = unread.front() +
                 " could not be read, so its groups or transactions are not served. The log names the file: put it "
                 "back and restart the broker, or restore a backup.";
  readiness.report("partitions", partitions);
}

}  // namespace edgelog::broker
