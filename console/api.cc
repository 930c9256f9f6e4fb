#include "console/api.h"

#include <fmt/core.h>

#include "common/base/log.h"
#include "common/sasl/scram.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/trail.h"
#include "ops/model/format.h"

namespace edgelog::ops::console {
namespace {

http::Answer failure(const Error& error) {
  switch (error.code) {
    case Code::invalid: return http::error(400, error.what);
    case Code::locked: return http::error(403, error.what);
    case Code::not_found: return http::error(404, error.what);
    case Code::full: return {429, "application/json", http::error(429, error.what).body, {{"Retry-After", "1"}}};
    case Code::timeout:  // The page asks again, and says so.
      return {503, "application/json", document([&](Document& out) {
                out.put("error", error.what);
                out.put("waiting", true);
              })};
    default: return http::error(503, error.what);
  }
}

http::Answer only_last_state() {
  return http::unavailable("The log does not answer, so only the last known state can be shown.");
}

// Returns why the route refuses this visitor, or null.
const char* reason_to_refuse(const ApiRoute& route, const Visitor& visitor) {
  if (route.need == Need::trail)
    return visitor.audits() ? nullptr : "The audit trail needs a personal login with the role auditor or admin.";
  if (route.need == Need::act)
    return visitor.acts() ? nullptr : "Changes need a personal login with the role caretaker or admin.";
  if (!visitor.sees_state) return "An auditor sees only the audit trail.";
  if (visitor.scope() && route.for_viewers == ForViewers::refused)
    return "This page concerns all sites, so it is not shown to viewers.";
  if (route.need == Need::events && !visitor.sees_events) return no_right_to_events;
  return nullptr;
}

// Names the filters of a request in `entry`, and returns a hash of their values, which the trail must not hold.
std::string note_filters(const Visit& visit, audit::Entry& entry) {
  std::vector<std::string> used;
  std::string values;
  for (const char* name : {"key", "text"}) {
    const std::string_view value = visit.request.parameter(name);
    if (!value.empty()) used.emplace_back(name);
    values += fmt::format("{} {}", value.size(), value);
  }
  if (!used.empty()) entry.detail += ", filtered by " + joined(used);
  return sasl::digest(sasl::Scram::sha256, values);
}

// The page makes the files of most lists itself, from the answers that it also shows.
std::string_view action_of(const ApiRoute& route, const http::Request& request) {
  return request.parameter("download").empty() ? route.action : "download";
}

// A large download takes hundreds of requests, and is one download.
bool is_later_step(const ApiRoute& route, const http::Request& request) {
  return action_of(route, request) == "download" &&
         !(request.parameter("cursor").empty() && request.parameter("until").empty());
}

// Scopes and labels change, so an entry names the sites themselves.
std::string sites_in_view(const Snapshot& own) {
  std::vector<std::string> names;
  names.reserve(own.buildings.size());
  for (const Building& building : own.buildings) names.push_back(building.name);
  return names.empty() ? "(none)" : trail_sites(names);
}

Status write_act(Cluster& cluster, const Act& act) {
  const auto write = [&](const std::string& topic, const std::string& key,
                         const std::optional<std::string>& value) -> Status {
    TRY(cluster.refresh(topic));
    TRY(cluster.topic(topic));
    TableWriter writer(cluster, topic);
    writer.put(key, value);
    return writer.flush();
  };
  TRY(write(act.topic, act.key, act.value));
  for (const auto& [topic, key] : act.then_removed) TRY(write(topic, key, std::nullopt));
  return Ok{};
}

}  // namespace

http::Answer Api::answer(const http::Request& request) {
  std::optional<CaughtUp> ignored;
  if (const auto last = state_.watcher.snapshot();
      !last->log_error.empty() && last->at_ms >= 0 && !is_follower(request))
    if (const auto known = state_.access.visitor_at(request, state_.watcher.read_at()))
      return answer_once(request, *known, ignored);
  Visitor visitor;
  if (auto refusal = state_.access.identify(request, visitor)) return std::move(*refusal);
  if (is_follower(request)) return follow(request, std::move(visitor));
  return answer_once(request, visitor, ignored);
}

// The request holds no reader and no snapshot while it waits. Afterwards its login and its sites are checked again.
http::Answer Api::follow(http::Request request, Visitor visitor) {
  constexpr std::int64_t wait_ms_max = 30'000;
  std::int64_t wait_ms = 0;
  if (const Status read = read_parameter(request, "wait_ms", wait_ms, wait_ms_max); !read) return failure(read.error());
  const auto place = followers_.take(visitor.name);
  if (!place) return failure(place.error());
  const Instant deadline = io::boottime_now() + milliseconds(wait_ms);
  std::optional<TopicPlace> woken_at;
  for (bool may_wait = wait_ms > 0;;) {
    std::optional<CaughtUp> caught_up;
    http::Answer reply = answer_once(request, visitor, caught_up, woken_at ? &*woken_at : nullptr);
    if (!caught_up || !may_wait) return reply;
    may_wait = await_news(caught_up->awaited, visitor.session, deadline);
    woken_at = may_wait ? std::optional(std::move(caught_up->awaited.from)) : std::nullopt;
    request.query["after"] = caught_up->cursor;
    if (auto refusal = state_.access.identify(request, visitor)) return std::move(*refusal);
  }
}

// Checking a login takes far longer than delivering an event, so a follower does it while it has nothing to deliver.
bool Api::await_news(const Awaited& awaited, const Session& session, Instant deadline) {
  for (Instant renew_at = session.renew_at;; renew_at = state_.access.renew(session)) {
    const Arrivals::Outcome outcome = state_.arrivals.await(awaited, std::min(renew_at, deadline));
    if (outcome != Arrivals::Outcome::timeout || renew_at >= deadline) return outcome == Arrivals::Outcome::news;
  }
}

http::Answer Api::answer_once(const http::Request& request, const Visitor& visitor, std::optional<CaughtUp>& caught_up,
                              const TopicPlace* woken_at) {
  std::string name;
  const ApiRoute* const route = find_route(request.path, name);
  if (!route) return http::error(404, "no such path");
  const bool is_post = request.method == "POST";
  if (is_post != (route->need == Need::act)) return http::error(405, is_post ? "Expected GET." : "Expected POST.");
  if (auto refused = is_post ? refuse_foreign_post(request) : std::nullopt) return std::move(*refused);
  if (visitor.only_state_of && route->need != Need::state) return only_last_state();
  if (const char* const reason = reason_to_refuse(*route, visitor))
    return {403, "application/json", document([&](Document& out) {
              out.put("error", reason);
              out.put("only_audits", !visitor.sees_state);
            })};

  // Routes with events take their turns when they read. The open alarms wait for no other list.
  const bool is_list = route->need == Need::state && route->path != "/api/v1/alarms";
  const auto turn = is_list ? lists_.take(visitor.name) : Turns::Turn();
  if (!turn) return failure(turn.error());
  const auto snapshot = state_.watcher.snapshot();
  if (visitor.only_state_of && *visitor.only_state_of != state_.watcher.read_at()) return only_last_state();
  const auto view = visitor.scope() ? views_.of(snapshot, *visitor.scope()) : nullptr;
  Visit visit(state_, request, visitor, *snapshot, view.get());
  visit.name = std::move(name);
  visit.woken_at = woken_at;
  auto answer = route->answer(visit);
  if (!answer) return failure(answer.error());
  if (const Status recorded = visit.act ? perform(*route, visit) : record(*route, visit, *snapshot); !recorded)
    return failure(recorded.error());
  caught_up = std::move(visit.caught_up);
  return std::move(*answer);
}

// Each act gets an entry of its own, which is committed first. A second entry follows if the write is not confirmed.
Status Api::perform(const ApiRoute& route, Visit& visit) {
  const Act& act = *visit.act;
  audit::Entry entry = visit.entry;
  entry.user = visit.visitor.name;
  entry.address = visit.visitor.address;
  entry.action = route.action;
  entry.detail = act.detail;
  if (const Status recorded = recorder_.record(entry, sasl::random_bytes(16)); !recorded) {
    if (recorded.error().code == Code::full) return recorded.error();
    return Error{Code::io, "Nothing can be changed while the audit trail cannot be written: " + recorded.error().what};
  }
  Cluster cluster(state_.watcher.options().cluster);
  const Status written = write_act(cluster, act);
  Status confirmed = written && act.confirm ? act.confirm(cluster) : Ok{};
  state_.watcher.refresh_soon();
  if (!confirmed) {
    entry.detail += "; taken back";
    recorder_.record_soon(std::move(entry));
    return confirmed;
  }
  if (written) return Ok{};
  LOG(warning, "cannot write what {} has changed: {}", printable(entry.user), written.error().what);
  entry.detail += "; not confirmed by the log";
  recorder_.record_soon(std::move(entry));
  return Error{Code::io,
               fmt::format("The log has not confirmed this change. Try again. If that fails too, tell your operator "
                           "that the console cannot write {}.",
                           act.topic)};
}

// Events are shown only once the trail has the request. The state of the fleet is shown even while the log is down.
Status Api::record(const ApiRoute& route, const Visit& visit, const Snapshot& all) {
  const Topic* const trail = find_named(all.topics, audit::topic);
  if (trail) {
    records_everybody_ = true;
    const auto id = load_big<std::uint64_t>(trail->id.data());
    if (const std::uint64_t before = trail_id_.exchange(id); before != id && before != 0) recorder_.forget();
  }
  if (!records_everybody_ && !visit.visitor.session.person) return Ok{};

  audit::Entry entry = visit.entry;
  entry.user = visit.visitor.name;
  entry.address = visit.visitor.address;
  entry.action = action_of(route, visit.request);
  entry.detail = fmt::format("{}{}", route.path, entry.detail);
  if (visit.is_viewer() && entry.site.empty()) entry.site = sites_in_view(visit.snapshot);
  if (route.need != Need::events && visit.topics_read.empty()) {
    recorder_.record_soon(std::move(entry));
    return Ok{};
  }

  if (!trail || trail->sum(&Partition::offline) > 0 || !all.log_error.empty()) recorder_.doubt();
  // Scripts with a shared token may ask for each device in turn.
  const auto excess = visit.visitor.session.person ? audit::Recorder::Excess::refused : audit::Recorder::Excess::summed;
  const std::string filters = note_filters(visit, entry);
  for (const std::string& topic : visit.topics_read.empty() ? std::set<std::string>{""} : visit.topics_read) {
    entry.topic = topic;
    const Status recorded = is_later_step(route, visit.request) ? recorder_.record_step(entry, filters, excess)
                                                                : recorder_.record(entry, filters, excess);
    if (recorded) continue;
    if (recorded.error().code == Code::full) return recorded.error();
    return Error{Code::io, "Events are not shown while the audit trail cannot be written: " + recorded.error().what};
  }
  return Ok{};
}

}  // namespace edgelog::ops::console
