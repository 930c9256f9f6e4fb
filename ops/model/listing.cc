#include "ops/model/listing.h"

#include <fmt/core.h>

#include <cctype>

#include "ops/model/alerts.h"
#include "ops/model/last_seen.h"
#include "ops/model/search_text.h"
#include "ops/model/upgrades.h"

namespace edgelog::ops {
namespace {

// A figure to sort by; as a filter, it shows the rows for which it is positive.
template <class Row>
struct Figure {
  template <class Read>
  Figure(std::string_view called, Read)
      : name(called), of([](const Row& row) { return static_cast<double>(Read{}(row)); }) {}
  std::string_view name;
  double (*of)(const Row&);
};

template <class Row>
using Figures = std::initializer_list<Figure<Row>>;

template <class Row>
Result<Figure<Row>> choose(Figures<Row> figures, std::string_view wanted, std::string_view expected) {
  std::string names;
  for (const Figure<Row>& figure : figures) {
    if (figure.name == wanted || wanted.empty()) return figure;
    names += fmt::format("{}, ", figure.name);
  }
  return Error{Code::invalid, fmt::format("{} {}got \"{}\"", expected, names, wanted)};
}

bool is_found(const auto& row, const SearchText& search) { return search.is_in(row.name); }

bool is_found(const SiteSummary& site, const SearchText& search) { return site.mentions(search); }

bool is_found(const Agent& agent, const SearchText& search) {
  const auto in_label = [&](const auto& label) { return search.is_in(label.second); };
  return search.is_in(agent.name) || search.is_in(agent.site()) || search.is_in(agent.reported_site()) ||
         (agent.labels && std::ranges::any_of(*agent.labels, in_label));
}

template <class Row>
Result<Listing> select(const std::vector<Row>& rows, const ListQuery& query, Figures<Row> filters,
                       Figures<Row> figures) {
  const SearchText search(query.text);
  const bool descending = query.sort.starts_with('-');
  const std::string_view sort = std::string_view(query.sort).substr(descending ? 1 : 0);
  const bool by_name = sort.empty() || sort == "name";
  const auto filter = TAKE(choose(filters, query.show, "show: expected one of"));
  const auto figure = TAKE(choose(figures, by_name ? "" : sort, "sort: expected one of name,"));

  Listing listing;
  for (const auto& each : filters) listing.counts.emplace_back(each.name, 0);
  std::vector<std::tuple<double, std::string_view, std::size_t>> order;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (!is_found(rows[i], search)) continue;
    if constexpr (std::is_same_v<Row, Agent> || std::is_same_v<Row, SiteSummary>)
      if (!std::ranges::all_of(query.labels, [&](const std::string& one) { return rows[i].has_label(one); })) continue;
    for (auto count = listing.counts.begin(); const auto& each : filters) (count++)->second += each.of(rows[i]) > 0;
    const double rank = by_name ? 0 : figure.of(rows[i]);
    const std::string_view name = query.presorted ? std::string_view() : rows[i].name;
    if (filter.of(rows[i]) > 0) order.emplace_back(descending ? -rank : rank, name, i);
  }
  std::sort(order.begin(), order.end());
  if (by_name && descending) std::reverse(order.begin(), order.end());
  for (const auto& place : order) listing.rows.push_back(std::get<2>(place));
  return listing;
}

constexpr auto every_row = [](const auto&) { return true; };

// Of an agent or a site. Its first danger is its worst.
int urgency_of_alarms(const auto& place) {
  if (!place.dangers.empty()) return 1000 * (100 - alarm_rank(place.dangers.front()));
  return place.alarms > 0 ? 1000 : 0;
}

int urgency(const Agent& agent) {
  constexpr int as_bad_as_blocked = static_cast<int>(AgentState::blocked);
  const int state = std::max(static_cast<int>(agent.state),
                             agent.twin() || agent.unwell() || agent.misplaced() ? as_bad_as_blocked : 0);
  const bool devices_missed = agent.devices_silent || agent.silent_devices > 0;
  return urgency_of_alarms(agent) + 16 * state + (devices_missed ? 8 : 0) + (agent.gaps > 0 ? 4 : 0) +
         (agent.clock_wrong() || !agent.failed_order().empty() || !failed_upgrade(agent).empty() ? 2 : 0) +
         (agent.low_batteries > 0 ? 1 : 0);
}

int urgency(const SiteSummary& site) {
  int highest = urgency_of_alarms(site);
  for (const auto* agents : {&site.agents, &site.claiming})
    for (const Agent* agent : *agents) highest = std::max(highest, urgency(*agent));
  return highest;
}

}  // namespace

Result<Listing> list(const std::vector<SiteSummary>& rows, const ListQuery& query) {
  const Figures<SiteSummary> filters{{"all", every_row},
                                     {"attention", [](const SiteSummary& s) { return urgency(s); }},
                                     {"alarms", [](const SiteSummary& s) { return s.alarms; }}};
  const Figures<SiteSummary> figures{{"urgency", [](const SiteSummary& s) { return urgency(s); }}};
  return select(rows, query, filters, figures);
}

Result<Listing> list(const std::vector<Agent>& rows, const ListQuery& query) {
  const Figures<Agent> filters{
      {"all", every_row},
      {"attention", [](const Agent& a) { return urgency(a); }},
      {"alarms", [](const Agent& a) { return a.alarms; }},
      {"offline", [](const Agent& a) { return !a.connected(); }},
      {"backlog", [](const Agent& a) { return a.behind(); }},
      {"lost", [](const Agent& a) { return a.gaps; }},
      {"clock", [](const Agent& a) { return a.clock_wrong(); }},
  };
  const Figures<Agent> figures{
      {"urgency", [](const Agent& a) { return urgency(a); }},
      {"devices", [](const Agent& a) { return a.devices_silent ? a.devices : a.silent_devices + a.low_batteries; }},
      {"seen", [](const Agent& a) { return -last_seen_ms(a); }},
      {"backlog", [](const Agent& a) { return a.flow.backlog; }},
      {"bytes", [](const Agent& a) { return a.flow.bytes; }},
      {"oldest", [](const Agent& a) { return a.flow.oldest_ms < 0 ? INT64_MIN : -a.flow.oldest_ms; }},
      {"rate", [](const Agent& a) { return a.flow.sent_per_s; }},
      {"eta", [](const Agent& a) { return a.stalled() ? INT64_MAX : a.eta_ms(); }},
      {"lost", [](const Agent& a) { return a.lost; }},
  };
  return select(rows, query, filters, figures);
}

Result<Listing> list(const std::vector<Topic>& rows, const ListQuery& query) {
  const Figures<Topic> filters{
      {"events", [](const Topic& t) { return !t.internal(); }},
      {"all", every_row},
      {"attention", [](const Topic& t) { return t.sum(&Partition::offline) + t.sum(&Partition::under_replicated); }},
  };
  const Figures<Topic> figures{
      {"rate", [](const Topic& t) { return t.events_per_s; }},
      {"bytes", [](const Topic& t) { return t.sum(&Partition::bytes); }},
      {"events", [](const Topic& t) { return t.sum(&Partition::events); }},
      {"retention",
       [](const Topic& t) { return t.retention_ms < 0 || t.cleanup == "compact" ? INT64_MAX : t.retention_ms; }},
      {"partitions", [](const Topic& t) { return t.partitions.size(); }},
  };
  return select(rows, query, filters, figures);
}

Result<Listing> list(const std::vector<Group>& rows, const ListQuery& query) {
  const Figures<Group> filters{
      {"consumers", [](const Group& g) { return !g.internal(); }},
      {"all", every_row},
      {"attention", [](const Group& g) { return g.lag_ms > lagging_after_ms || g.expired > 0; }},
      {"empty", [](const Group& g) { return g.state == "empty"; }},
  };
  const Figures<Group> figures{
      {"lag", [](const Group& g) { return g.lag; }},
      {"time_lag", [](const Group& g) { return g.lag_ms; }},
      {"members", [](const Group& g) { return g.members.size(); }},
  };
  return select(rows, query, filters, figures);
}

Result<Listing> list(const std::vector<Loss>& rows, const ListQuery& query) {
  const Figures<Loss> filters{
      {"all", every_row},
      {"lost", [](const Loss& l) { return l.is_gap(); }},
      {"dead_letters", [](const Loss& l) { return !l.is_gap(); }},
  };
  const Figures<Loss> figures{
      {"latest", [](const Loss& l) { return l.last_ms; }},
      {"events", [](const Loss& l) { return l.events; }},
  };
  return select(rows, query, filters, figures);
}

Result<Listing> list(const std::vector<Job>& rows, const ListQuery& query) {
  const Figures<Job> filters{
      {"all", every_row},
      {"attention", [](const Job& j) { return j.has_problem(); }},
  };
  const Figures<Job> figures{
      {"urgency", [](const Job& j) { return j.has_problem(); }},
      {"lag", [](const Job& j) { return j.lag; }},
      {"rate", [](const Job& j) { return j.records_per_s; }},
      {"dead_letters", [](const Job& j) { return j.dead_letters; }},
  };
  return select(rows, query, filters, figures);
}

}  // namespace edgelog::ops
