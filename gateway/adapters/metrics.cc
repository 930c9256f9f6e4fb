#include "gateway/adapters/metrics.h"

namespace edgelog::gateway {
namespace {

void list_core_metrics(const Bridge& bridge, MetricList& list) {
  const CoreMetrics& core = bridge.core_metrics();
  list.add("edgelog_gateway_batches_total", "Batches received from agents, including copies and fences.", core.batches);
  list.add("edgelog_gateway_batch_bytes_total", "Their bytes.", core.bytes);
  list.add("edgelog_gateway_fences_total", "Fences among them that were forwarded.", core.fences);
  const char* const answers = "Answers to agents for batches, by Kafka's error code.";
  for (std::size_t i = 0; i < AnswerCounters::codes.size(); ++i)
    list.add("edgelog_gateway_answers_total", answers, core.answers.counters[i],
             {{"error", std::to_string(AnswerCounters::codes[i])}});
  list.add("edgelog_gateway_answers_total", answers, core.answers.counters.back(), {{"error", "other"}});
  const char* const released = "Batches dropped without an answer, by reason; the agent sends them again.";
  list.add("edgelog_gateway_released_total", released, core.released_malformed, {{"reason", "malformed"}});
  list.add("edgelog_gateway_released_total", released, core.released_expired, {{"reason", "expired"}});
  list.add("edgelog_gateway_released_total", released, core.released_full, {{"reason", "full"}});
  list.add("edgelog_gateway_released_total", released, core.released_copy, {{"reason", "copy"}});
  list.add("edgelog_gateway_released_total", released, core.released_not_ready, {{"reason", "not_ready"}});
  list.add("edgelog_gateway_released_total", released, core.released_stale, {{"reason", "stale"}});
  list.add("edgelog_gateway_retries_total", "Produce attempts that failed and are repeated.", core.retries);
  list.add("edgelog_gateway_late_results_total", "Results of the log for batches that were dropped meanwhile.",
           core.late_results);
  list.add("edgelog_gateway_pauses_total", "Times that this process was paused, as by a machine that sleeps.",
           core.pauses);
  const FairShareMetrics& shares = bridge.share_metrics();
  const char* const throttled = "Batches of sites that send faster than their rate.";
  list.add("edgelog_gateway_throttled_batches_total", throttled, shares.delayed, {{"outcome", "delayed"}});
  list.add("edgelog_gateway_throttled_batches_total", throttled, shares.refused, {{"outcome", "refused"}});
  list.add("edgelog_gateway_throttled_agents", "Sites that are held to their rate.", shares.throttled);
  list.add("edgelog_gateway_in_hand", "Batches that wait for the log.", core.in_hand);
  list.add("edgelog_gateway_in_hand_bytes", "Their bytes.", core.in_hand_bytes);
  const LookMetrics& looks = bridge.look_metrics();
  list.add("edgelog_gateway_looks_total", "Requests of agents to look for their batches in the log.", looks.asked);
  list.add("edgelog_gateway_look_answers_total", "Answers to these requests.", looks.answered_ok, {{"result", "ok"}});
  list.add("edgelog_gateway_look_answers_total", "Answers to these requests.", looks.answered_error,
           {{"result", "error"}});
  list.add("edgelog_gateway_look_rounds_total", "Scans of a partition for these requests.", looks.rounds);
  list.add("edgelog_gateway_looks_waiting", "Agents that wait for such an answer.", looks.waiting);
}

void list_assembly_metrics(const AssemblyMetrics& assemblies, MetricList& list) {
  list.add("edgelog_gateway_pieces_total", "Pieces of batches from sites on thin links.", assemblies.pieces);
  list.add("edgelog_gateway_assembled_batches_total", "Batches put together from pieces.", assemblies.batches);
  const char* const again = "Pieces that were not used; their sites send them again.";
  list.add("edgelog_gateway_pieces_refused_total", again, assemblies.holes, {{"reason", "hole"}});
  list.add("edgelog_gateway_pieces_refused_total", again, assemblies.damaged, {{"reason", "crc"}});
  list.add("edgelog_gateway_pieces_refused_total", again, assemblies.no_room, {{"reason", "no_room"}});
  list.add("edgelog_gateway_assembly_bytes", "Memory reserved for batches that come in pieces.", assemblies.bytes);
}

void list_command_metrics(const CommandMetrics& commands, MetricList& list) {
  list.add("edgelog_gateway_command_polls_total", "Requests of sites for their commands.", commands.polls);
  list.add("edgelog_gateway_commands_offered_total", "Commands sent to sites, including repeats.", commands.offered);
  list.add("edgelog_gateway_commands_open", "Commands of all sites that have no outcome yet.", commands.open);
  const char* const outcomes = "Outcomes that this gateway gave to commands, because no site did.";
  list.add("edgelog_gateway_command_outcomes_total", outcomes, commands.unknown, {{"outcome", "unknown"}});
  list.add("edgelog_gateway_command_outcomes_total", outcomes, commands.refused, {{"outcome", "refused"}});
}

}  // namespace

void list_metrics(const Bridge& bridge, const client::Client& client, MetricList& list) {
  list_core_metrics(bridge, list);
  list_assembly_metrics(bridge.assembly_metrics(), list);
  list_command_metrics(bridge.command_metrics(), list);
  const BridgeMetrics& own = bridge.metrics();
  list.add("edgelog_gateway_messages_total", "MQTT messages.", own.messages);
  list.add("edgelog_gateway_bad_messages_total", "Messages that could not be decoded.", own.bad_topics,
           {{"what", "topic"}});
  list.add("edgelog_gateway_bad_messages_total", "Messages that could not be decoded.", own.bad_messages,
           {{"what", "payload"}});
  list.add("edgelog_gateway_publishes_refused_total", "Answers and topic lists that the MQTT server refused.",
           own.publishes_refused);
  list.add("edgelog_gateway_produced_total", "Batches that the log answered.", own.produced_ok, {{"result", "ok"}});
  list.add("edgelog_gateway_produced_total", "Batches that the log answered.", own.produced_error,
           {{"result", "error"}});
  list.add({"edgelog_gateway_produce_seconds_total",
            "Time from a batch's arrival to its success, summed over batches.",
            {},
            true,
            [&own] { return static_cast<double>(own.produce_nanoseconds.value()) * 1e-9; }});
  list.add("edgelog_gateway_shards", "Shards that this gateway serves, of 64.", own.shards);
  const FleetMetrics& fleet = bridge.fleet_metrics();
  list.add("edgelog_gateway_heartbeats_total", "Heartbeats of agents.", fleet.heartbeats);
  const SitesMetrics& sites = bridge.sites_metrics();
  list.add("edgelog_gateway_site_lists_total", "Lists of topics sent to single sites.", sites.lists);
  list.add("edgelog_gateway_site_calls_total", "Requests to sites for a heartbeat, since something has changed.",
           sites.calls);
  list.add("edgelog_gateway_fleet_records_total", "Records written to edgelog.fleet.", fleet.records);
  list.add("edgelog_gateway_fleet_failures_total", "Failed writes to edgelog.fleet; they are repeated.",
           fleet.failures);
  list.add("edgelog_gateway_agents", "Agents that this gateway knows.", fleet.agents);
  list.add("edgelog_gateway_agents_online", "Agents that are online.", fleet.online);
  const CourierMetrics& courier = bridge.courier().metrics();
  list.add("edgelog_gateway_report_requests_total", "Requests to sites for their reports.", courier.report_requests);
  list.add("edgelog_gateway_reports_total", "Reports written to edgelog.sites.",
           bridge.courier().sites_topic().written());
  list.add("edgelog_gateway_reports_dropped_total", "Reports that did not reach the log; they are asked for again.",
           bridge.courier().sites_topic().dropped());
  list.add("edgelog_gateway_orders_total", "Orders sent to sites, including repeats.", courier.orders);
  list.add("edgelog_gateway_download_bytes_total", "Bytes of new versions sent to sites.",
           bridge.courier().downloads().bytes_sent());
  list.add("edgelog_gateway_questions_total", "Questions sent to sites.", courier.questions);
  const OutboxMetrics& outbox = bridge.outbox_metrics();
  list.add("edgelog_gateway_answer_messages_total", "MQTT messages with answers.", outbox.messages);
  list.add("edgelog_gateway_answers_dropped_total", "Answers dropped because too many waited.", outbox.dropped);
  list.add("edgelog_gateway_answers_waiting", "Answers that wait for the MQTT connection.", outbox.waiting);
  list.add("edgelog_gateway_log_requests_total", "Requests to the log.", client.metrics().requests);
  list.add("edgelog_gateway_log_connections_lost_total", "Connections to brokers that ended or failed.",
           client.metrics().links_lost);
}

}  // namespace edgelog::gateway
