#include "erase/run/requests.h"

#include <fmt/format.h>

#include <ranges>

#include "cli/import/replacement.h"
#include "cli/import/undo.h"
#include "common/config/quantity.h"
#include "common/sasl/scram.h"
#include "common/text/iso8601.h"
#include "common/text/strings.h"
#include "erase/log/finder.h"
#include "erase/request/followed_field.h"
#include "erase/request/versions.h"
#include "erase/run/queries_windows.h"
#include "erase/run/result_columns.h"
#include "ops/model/losses.h"

namespace edgelog::ops::erasing {
namespace {

// A copy has the columns of its original.
std::string field_in(const Act& act, std::string topic, const std::string& field) {
  while (std::ranges::contains(act.copies.names, topic)) topic = act.lakes.topic().copies().at(topic).original;
  const auto results = act.carrying.find(topic);
  return results == act.carrying.end() ? field : lake::followed_field(field, results->second.at(field));
}

// It has no conditions yet.
lake::Request new_request(const Act& act, std::string id, const std::string& topic) {
  const auto earlier = std::views::values(act.lakes.topic().requests()) | std::views::reverse;
  const auto of_topic = std::ranges::find(earlier, topic, &lake::Request::topic);
  lake::Request request{
      std::move(id), topic, of_topic == earlier.end() ? text::hex(sasl::random_bytes(16)) : (*of_topic).salt, {}};
  request.version = lake::everywhere_version;
  request.from = act.from;
  request.to = act.to;
  request.results = span_of_results(act.lakes.queries(), topic);
  return request;
}

// The results of queries follow from their inputs, with their own rules.
Result<std::vector<std::string>> all_topics_of_events(const Act& act) {
  auto all = TAKE(topics_in_databases(act.cluster));
  all.insert_range(act.lakes.tables());
  for (const Topic& topic : act.cluster.topics()) all.insert(topic.name);
  std::erase_if(all, std::not_fn(may_have_erased_events));
  std::vector<std::string> topics;
  for (const std::string& topic : all)
    if (!std::ranges::contains(act.lakes.queries(), topic, &cli::QueryLink::to)) topics.push_back(topic);
  const std::vector<std::string> results = topics_downstream(act.lakes.queries(), topics);
  for (const std::string& topic : all)
    if (!std::ranges::contains(topics, topic) && !std::ranges::contains(results, topic)) topics.push_back(topic);
  return topics;
}

Status check_named_topics(const Act& act) {
  if (act.named.empty()) return Error{Code::not_found, "neither the log nor a lake has a topic of events"};
  for (const std::string& topic : act.named) {
    if (!may_have_erased_events(topic))
      return Error{Code::invalid, fmt::format("expected a topic of events, but {} holds edgelog's own state", topic)};
    if (act.cluster.topic(topic) || !act.lakes.with_table(topic).empty() || act.chosen_lakes) continue;
    const auto copied = TAKE(topics_in_databases(act.cluster));
    if (!copied.contains(topic))
      return Error{Code::not_found, fmt::format("neither the log nor a lake has a topic {}", topic)};
  }
  return Ok{};
}

// --anywhere goes by no name.
Status add_results_and_copies(Act& act, const Selection& selection) {
  std::vector<std::string> fields;
  std::ranges::transform(selection.conditions, std::back_inserter(fields), &Where::field);
  if (!selection.anywhere) act.carrying = TAKE(follow_fields(act.cluster, act.lakes.queries(), act.named, fields));
  act.topics.append_range(topics_downstream(act.lakes.queries(), act.named));
  act.copies = copies_of(act.cluster, act.lakes.topic(), act.topics);
  act.topics.append_range(act.copies.names);
  return Ok{};
}

// A site is no person, and must keep its later results even if previous() gives its name.
bool is_carried(const Act& act, const Selection& selection, const std::string& topic) {
  const std::vector<cli::QueryLink>& queries = act.lakes.queries();
  if (selection.anywhere) return carries_field(queries, topic, std::nullopt);
  const auto is_from_table = [&](const std::string& name) { return carries_field(queries, topic, name); };
  return std::ranges::any_of(selection.conditions, [&](const Where& where) {
    return text::lower_case(where.field) != "site" &&
           std::ranges::any_of(lake::names_in_field(field_in(act, topic, where.field)), is_from_table);
  });
}

lake::Request erasure_request(const Act& act, const Selection& selection, const std::string& topic) {
  lake::Request request = new_request(act, text::hex(sasl::random_bytes(8)), topic);
  request.anywhere = selection.anywhere;
  request.has_keys_below = std::ranges::any_of(selection.conditions, lake::is_path_field, &Where::field);
  for (const auto& [field, values, origins] : selection.conditions) {
    lake::Condition& condition = request.conditions.emplace_back(lake::Condition{field_in(act, topic, field), {}});
    for (const std::string& value : values) condition.digests.append_range(lake::digests_of(request.salt, value));
  }
  return request;
}

// previous() passes a value on to new results until its query has heard of the erasure. A result that the request
// covers is hidden, which makes the query forget that one too.
void cover_what_previous_passes_on(Act& act, const Selection& selection) {
  constexpr std::int64_t margin_ms = 600'000;
  for (lake::Request& request : act.requests) {
    if (!request.results || act.to || !is_carried(act, selection, request.topic) ||
        !uses_previous(act.cluster, act.lakes, request.topic))
      continue;
    request.results->back_ms = std::max(request.results->back_ms, margin_ms);
    request.results->open_from.reset();
  }
}

std::vector<std::string> notes_on_results(const Act& act, const Selection& selection) {
  std::vector<std::string> sentences;
  for (const lake::Request& request : act.requests) {
    if (!request.results) continue;
    sentences.push_back(fmt::format(
        "The request also covers results of {} that a query computes later from earlier events.", request.topic));
    if (is_carried(act, selection, request.topic))
      sentences.emplace_back(
          "If that query takes the value from a joined table, later results have it until you remove its row there.");
    if (const std::int64_t back_ms = request.results->back_ms; back_ms > 0 && !request.results->open_from)
      sentences.push_back(fmt::format("That query looks back, so this includes the results of up to {} later.",
                                      config::write_duration(milliseconds(back_ms))));
  }
  return sentences;
}

// The newest result of each batch says by which time its query goes. Markers of transactions may follow it.
Result<bool> ends_with_arrival_times(Cluster& cluster, const std::string& topic) {
  constexpr std::int64_t last_offsets = 16;
  bool goes_by_arrival = false;
  const Reader::Visit visit = [&](const EventView& record) {
    const std::string_view rules = record.header("edgelog.rules");
    goes_by_arrival |= rules.starts_with("arrival,") || rules.starts_with("record,");
    return true;
  };
  auto ranges = TAKE(whole_log(cluster, topic));
  Reader reader(cluster, Reader::Isolation::uncommitted);
  reader.share(TakenBack());
  for (Range& range : ranges)
    for (range.from = std::max(range.from, range.to - last_offsets); range.size() > 0;)
      TRY(reader.read_retrying(topic, range, visit));
  return goes_by_arrival;
}

// Whether each result of the query has the event_time of the event that made it.
Result<bool> keeps_times_of_events(Cluster& cluster, const cli::QueryLink& query) {
  if (query.grid != "none" || !cluster.topic(query.to)) return false;
  const auto goes_by_arrival = TAKE(ends_with_arrival_times(cluster, query.to));
  return !goes_by_arrival;
}

// A query with windows computes them again. One without has made a result of each old event, with that event's time.
// Where a column carries the key, the same request finds exactly those.
Status add_copied_rows(Act& act) {
  const std::vector<cli::QueryLink>& queries = act.lakes.queries();
  act.carrying = TAKE(follow_fields(act.cluster, queries, act.named, {"key"}));
  const auto is_followed = [&](const std::string& topic) {
    return topic == act.named[0] || act.carrying.contains(topic);
  };
  std::set<std::string> computed;
  for (const cli::QueryLink& query : queries) {
    if (!act.carrying.contains(query.to)) continue;
    const auto copies = TAKE(keeps_times_of_events(act.cluster, query));
    if (!copies || !std::ranges::all_of(query.from, is_followed)) computed.insert(query.to);
  }
  computed.insert_range(topics_downstream(queries, {computed.begin(), computed.end()}));
  for (const auto& [topic, by_field] : act.carrying)
    if (!computed.contains(topic) && !by_field.at("key").empty()) act.topics.push_back(topic);
  return Ok{};
}

Status check_fields_of(const Act& act, const Selection& selection, const std::string& topic,
                       std::set<std::string> fields) {
  for (const auto& [id, earlier] : act.lakes.topic().requests())  // It may have taken the only events with the field.
    for (const lake::Condition& condition : earlier.conditions)
      if (earlier.topic == topic) fields.insert_range(lake::names_in_field(condition.field));
  fields.insert({"key", "kafka_headers"});
  for (const Where& where : selection.conditions)
    if (const std::string path = text::lower_case(where.field);
        !fields.contains(path) && !fields.contains(path.substr(0, path.find('.'))))
      return Error{Code::invalid,
                   fmt::format("no event of {0} has the field {1}, so nothing was erased; `edgelog consume {0} --last "
                               "5` shows its fields",
                               topic, where.field)};
  return Ok{};
}

}  // namespace

Result<std::vector<std::string>> request_erasure(Act& act, const Selection& selection) {
  if (selection.takes_all_topics) act.named = TAKE(all_topics_of_events(act));
  TRY(check_named_topics(act));
  act.topics = act.named;
  if (!selection.takes_only_named) TRY(add_results_and_copies(act, selection));
  for (const std::string& topic : act.topics) act.requests.push_back(erasure_request(act, selection, topic));
  auto sentences = TAKE(spare_shared_windows(act.cluster, act.lakes, act.named, act.requests));
  cover_what_previous_passes_on(act, selection);
  sentences.append_range(notes_on_copies(act));
  sentences.append_range(notes_on_results(act, selection));
  return sentences;
}

Status check_fields(const Act& act, const Selection& selection, const Preview& preview) {
  if (selection.anywhere || selection.takes_all_topics) return Ok{};
  for (const auto& [topic, fields] : preview.fields)
    if (std::ranges::contains(act.named, topic) && !fields.empty() && !preview.may_match.contains(topic) &&
        !is_dead_letter_topic(topic))
      TRY(check_fields_of(act, selection, topic, fields));
  return Ok{};
}

// Hidden events count as found, so a repeated command names the same values while the log has their events.
std::vector<std::string> notes_on_unmet_values(const Act& act, const Selection& selection, const Preview& preview) {
  std::set<std::string> salts;
  for (const lake::Request& request : act.requests) salts.insert(request.salt);
  const auto is_met = [&](const std::string& value) {
    const auto has_hash = [&](const lake::Digest& digest) { return preview.hashes.contains(digest.hash); };
    return std::ranges::any_of(
        salts, [&](const std::string& salt) { return std::ranges::any_of(lake::digests_of(salt, value), has_hash); });
  };
  const char* const narrowed =
      selection.conditions.size() > 1 || act.from || act.to ? " that meets all conditions" : "";
  std::vector<std::string> sentences;
  for (const auto& [field, values, origins] : selection.conditions)
    for (const std::string& value : values)
      if (!is_met(value))
        sentences.push_back(fmt::format(R"(Found no event with the {} "{}"{}{}.)", field, value,
                                        origins.empty() ? "" : " (" + origins.at(value) + ')', narrowed));
  return sentences;
}

std::vector<std::string> notes_on_copies(const Act& act) {
  std::vector<std::string> sentences;
  for (const std::string& name : act.copies.names)
    sentences.push_back(fmt::format("The request also covers {}, which is a copy of {}.", name,
                                    act.lakes.topic().copies().at(name).original));
  for (const std::string& name : act.copies.replaced)
    sentences.push_back(
        fmt::format("An earlier topic {0} was a copy of {1}. If a table of {0} still has its rows, erase there too.",
                    name, act.lakes.topic().copies().at(name).original));
  return sentences;
}

std::string period_phrase(const Act& act) {
  return (act.from ? " from " + text::format_iso8601(*act.from) : "") +
         (act.to ? " before " + text::format_iso8601(*act.to) : "");
}

// Queries without windows pass an import's header on, and so does a copy of its topic.
Status request_undo(Act& act, const std::vector<importing::ImportRecord>& records) {
  act.starts = importing::starts_of(act.cluster, records);
  for (const importing::ImportRecord& record : records) {
    act.imports.emplace_back(record.topic, record.id);
    std::vector<std::string> topics{record.topic};
    topics.append_range(topics_downstream(act.lakes.queries(), topics));
    topics.append_range(copies_of(act.cluster, act.lakes.topic(), topics).names);
    for (const std::string& topic : topics) {
      auto request = TAKE(importing::store_undo_request(act.cluster, act.lakes.topic(), record, topic));
      act.requests.push_back(std::move(request));
      if (!std::ranges::contains(act.topics, topic)) act.topics.push_back(topic);
    }
  }
  return Ok{};
}

Status request_replacement(Act& act, const Replacement& replacement) {
  act.topics = act.named = {replacement.topic};
  act.from = std::ranges::min(std::views::keys(replacement.past.periods));
  act.to = std::ranges::max(std::views::values(replacement.past.periods));
  TRY(add_copied_rows(act));
  for (const std::string& topic : act.topics) {
    lake::Request request = new_request(act, importing::replacement_request_id(replacement.past.import, topic), topic);
    request.made = replacement.made;
    request.replaced = replacement.past;
    for (const std::string& key : replacement.keys)
      request.conditions.push_back({field_in(act, topic, "key"), lake::digests_of(request.salt, key)});
    act.requests.push_back(std::move(request));
  }
  return Ok{};
}

}  // namespace edgelog::ops::erasing
