// The query's tasks do the work, also that of the preview; ops/kafka/recomputations.h has the protocol.
#include "cli/commands/recompute.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdlib>
#include <ctime>

#include "cli/commands/consent.h"
#include "cli/import/undo_rights.h"
#include "common/config/quantity.h"
#include "common/json/object.h"
#include "erase/log/finder.h"
#include "erase/run/queries.h"
#include "ops/adapters/site_zones.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/groups.h"
#include "ops/kafka/recomputations.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/undone.h"

namespace edgelog::ops::cli {
namespace {

constexpr Duration recompute_poll_period = milliseconds(200);
constexpr Duration absent_instance_timeout = seconds(15);  // A service that restarts joins its group sooner.
constexpr std::size_t backdated_tables_max = 1'000;

// What the checkpoints of a query say (docs/internals/formats.md, "Queries").
struct RecomputedQuery {
  std::int64_t tasks = 1;
  std::string zone = {};  // Empty: its windows have none, or several.
};

// `grid` is such as "1d in Europe/Amsterdam" or "1h every 5m".
std::string zone_of_grid(const std::string& grid) {
  if (grid.contains(',')) return "";  // Each site has its own.
  if (const std::size_t at = grid.find(" in "); at != std::string::npos) return grid.substr(at + 4);
  return grid.ends_with('d') || grid.ends_with('w') || grid.ends_with("mo") ? "UTC" : "";
}

Result<RecomputedQuery> read_recomputed_query(Cluster& cluster, const std::string& name) {
  const auto texts = TAKE(read_offset_metadata(cluster, std::string(query_group_prefix) + name));
  RecomputedQuery query;
  for (const auto& [topic, metadata] : texts) {
    const auto stored = json::Object::parse(metadata);
    if (!stored) continue;
    query.tasks = std::max(query.tasks, stored->integer("tasks"));
    query.zone = zone_of_grid(stored->text("windows"));
  }
  return query;
}

void add_answer(RecomputeAnswer& all, RecomputeAnswer one) {
  all.windows = all.windows.from_ms >= all.windows.to_ms
                    ? one.windows
                    : RecomputeAnswer::Period{all.windows.from_ms, std::max(all.windows.to_ms, one.windows.to_ms)};
  all.changed += one.changed;
  all.added += one.added;
  all.retracted += one.retracted;
  for (const auto& [column, sum] : one.sums) all.sums[column] += sum;
  std::ranges::move(one.examples, std::back_inserter(all.examples));
  all.examples.resize(std::min(all.examples.size(), RecomputeAnswer::examples_max));
  std::ranges::move(one.staying, std::back_inserter(all.staying));
}

std::string windows_text(RecomputeAnswer::Period period) {
  return fmt::format("from {} to {}", second_text(period.from_ms), second_text(period.to_ms));
}

std::string example_text(const RecomputeAnswer::Example& example) {
  const auto rows = [](const std::string& json) { return json.empty() ? "no result" : json; };
  return fmt::format("{} {}: {} -> {}", second_text(example.window_ms), example.key, rows(example.before),
                     rows(example.after));
}

std::string sums_text(const RecomputeAnswer& answer) {
  std::vector<std::string> sums;
  for (const auto& [column, sum] : answer.sums) sums.push_back(fmt::format("{} {:+.10g}", column, sum));
  return fmt::format("The sums of its columns would change by: {}.", fmt::join(sums, ", "));
}

class RecomputeCommand {
 public:
  explicit RecomputeCommand(Call& call) : call_(call), name_(call.words.at(0)) {}

  Status run() {
    TRY(read_flags());
    TRY(call_.connect());
    Lakes lakes(call_.cluster());
    TRY(lakes.find(seconds(10)));
    if (std::ranges::count(lakes.queries(), name_, &QueryLink::name) == 0)
      return Error{Code::not_found, fmt::format("no query {} has run; `edgelog flow` lists the queries", name_)};
    query_ = TAKE(read_recomputed_query(call_.cluster(), name_));
    TRY(read_period());
    TRY(ensure_table(call_.cluster(), undone_topic));
    TRY(importing::grant_undone_rights(call_.cluster()));
    const auto preview = TAKE(ask("to find what would change"));
    const auto goes_on = TAKE(consequences_of(preview).agreed(call_, name_));
    if (!goes_on) return Ok{};
    request_.seal = preview.seal;
    call_.concerned = fmt::format("{} {}", plural(preview.changed + preview.added + preview.retracted, "result"),
                                  windows_text(preview.windows));
    TRY(ask("to accept the request"));
    TRY(await_readers(lakes));
    return report(preview);
  }

 private:
  Status read_flags() {
    const auto wait = config::parse_duration(call_.text("wait", "1h"));
    if (!wait) return Error{Code::invalid, fmt::format("--wait: expected a duration, got \"{}\"", call_.text("wait"))};
    wait_ = *wait;
    request_.tables = call_.texts("table");
    if (request_.tables.size() > backdated_tables_max)
      return Error{Code::invalid, fmt::format("--table: expected at most {}", backdated_tables_max)};
    if (!call_.has("from"))
      return Error{Code::invalid, "expected --from with the first day to compute again, or start"};
    return Ok{};
  }

  // A date means midnight where the query's days begin, or else at the sites. No other thread reads the time yet.
  Status use_zone() {
    if (query_.zone.empty()) {
      const auto zones = TAKE(read_site_zones(call_.cluster().options()));
      query_.zone = zones.differ() ? "UTC" : zones.common();
      if (zones.differ() && (depends_on_zone("from") || depends_on_zone("to")))
        return Error{Code::invalid,
                     "the sites have several time zones, so a time needs its offset, as in 2026-12-17T00:00:00+01:00"};
    }
    if (!query_.zone.empty()) set_zone(query_.zone);
    return Ok{};
  }

  static void set_zone(const std::string& zone) {
    ::setenv("TZ", zone.c_str(), 1);
    ::tzset();
  }

  bool depends_on_zone(const std::string& flag) const {
    if (config::parse_duration(call_.text(flag))) return false;
    std::int64_t in_utc = 0, further_east = 0;
    set_zone("UTC0");
    const Status read = call_.time(flag, in_utc);
    set_zone("EAST-1");
    return read && call_.time(flag, further_east) && in_utc != further_east;
  }

  Status read_period() {
    TRY(use_zone());
    std::int64_t from_ms = at_start, to_ms = at_end;
    TRY(call_.time("from", from_ms));
    TRY(call_.time("to", to_ms));
    if (from_ms == at_end || (to_ms != at_end && to_ms <= std::max<std::int64_t>(from_ms, 0)))
      return Error{Code::invalid, "expected --from to be earlier than --to"};
    if (from_ms > io::wall_now().value())
      return Error{Code::invalid, fmt::format("expected --from to be in the past, got {}", second_text(from_ms))};
    request_.from_ms = std::max<std::int64_t>(from_ms, 0);
    request_.to_ms = to_ms == at_end ? 0 : to_ms;
    return Ok{};
  }

  Status put_request(const std::optional<std::string>& value) {
    TableWriter writer(call_.cluster(), undone_topic);
    writer.put(recompute_key(name_), value);
    return writer.flush();
  }

  // Fails once it is useless to wait any longer.
  Status check_waiting(Instant deadline, Instant& last_seen) {
    const auto group = TAKE(read_group(call_.cluster(), std::string(query_group_prefix) + name_));
    const Instant now = io::boottime_now();
    if (!group.members.empty()) last_seen = now;
    if (now - last_seen >= absent_instance_timeout)
      return Error{Code::io,
                   fmt::format("no edgelog-streams runs the query {}; start it, and repeat this command", name_)};
    if (now < deadline) return Ok{};
    return Error{
        Code::timeout,
        fmt::format("the query {} has not answered; see `edgelog status`, and raise --wait. Its edgelog-streams "
                    "needs version 0.11, and a login that may use topic {}",
                    name_, tables_topic_of(name_))};
  }

  // A query has one request at a time, and no task answers one that another command has replaced.
  Status check_is_own_request(Follower& requests) {
    const Reader::Visit take = [&](const EventView& record) {
      if (record.key() == recompute_key(name_)) is_replaced_ = record.value() != encode(request_);
      return true;
    };
    TRY(call_.cluster().retrying([&] { return requests.read_on(take); }));
    if (!is_replaced_) return Ok{};
    return Error{Code::io, fmt::format("another `edgelog recompute` of the query {} has begun; repeat this command "
                                       "when that has ended",
                                       name_)};
  }

  // By task.
  Result<std::map<std::string, RecomputeAnswer>> await_answers(std::string_view purpose) {
    Cluster& cluster = call_.cluster();
    std::map<std::string, RecomputeAnswer> answers;
    const Reader::Visit take = [&](const EventView& record) {
      if (record.key().contains(':')) return true;  // a table's version
      if (auto answer = parse_recompute_answer(record.value()); answer && answer->id == request_.id)
        answers[std::string(record.key())] = std::move(*answer);
      return true;
    };
    Follower follower(cluster, tables_topic_of(name_)), requests(cluster, undone_topic);
    const Instant deadline = io::boottime_now() + wait_;
    for (Instant last_seen = io::boottime_now();; cluster.pause(recompute_poll_period)) {
      TRY(cluster.retrying([&] { return cluster.refresh(); }));
      TRY(cluster.retrying([&] { return follower.read_on(take); }));
      TRY(check_is_own_request(requests));
      if (std::ssize(answers) >= query_.tasks) return answers;
      TRY(check_waiting(deadline, last_seen));
      show_progress(fmt::format("Waiting for the query {} {}", name_, purpose));
    }
  }

  Result<RecomputeAnswer> ask(std::string_view purpose) {
    request_.id = std::max(request_.id + 1, io::wall_now().value());
    request_.expires_ms = request_.id + to_millis(wait_);
    TRY(put_request(encode(request_)));
    auto answers = await_answers(purpose);
    if (!is_replaced_) TRY(put_request(std::nullopt));
    TRY(answers);
    RecomputeAnswer all{.seal = answers->begin()->second.seal};
    for (auto& [task, answer] : *answers) {
      if (!answer.refusal.empty())
        return Error{Code::io,
                     printable(fmt::format("the query {} cannot compute this again: {}", task, answer.refusal))};
      if (answer.seal != all.seal)
        return Error{Code::io, fmt::format("the tasks of the query {} have different files or tables; give all its "
                                           "instances the same, and repeat this command",
                                           name_)};
      add_answer(all, std::move(answer));
    }
    return all;
  }

  Consequences consequences_of(const RecomputeAnswer& preview) const {
    Consequences said;
    const std::int64_t all = preview.changed + preview.added + preview.retracted;
    if (all == 0) {
      said.tell(fmt::format("No result of the query {} would change.", name_));
    } else {
      said.warn(fmt::format("In the windows {}, the query {} would change {}, add {} and retract {}, such as:",
                            windows_text(preview.windows), name_, plural(preview.changed, "result"),
                            count_text(preview.added), count_text(preview.retracted)));
      std::vector<std::string> examples;
      std::ranges::transform(preview.examples, std::back_inserter(examples), example_text);
      said.list(examples);
    }
    if (!preview.sums.empty()) said.tell(sums_text(preview));
    if (!request_.tables.empty())
      said.warn(fmt::format("Today's rows of {} would replace those that these windows had, for good.",
                            joined(request_.tables)));
    for (const RecomputeAnswer::Period period : preview.staying)
      said.tell(fmt::format("The windows {} would keep their results, since not all their events can be read.",
                            windows_text(period)));
    return said;
  }

  // A reader does not commit the markers that end a transaction, so its lag may never reach 0.
  Result<bool> has_read(const Position& position, const std::vector<Range>& ends) {
    const auto index = static_cast<std::size_t>(position.partition.value());
    if (index >= ends.size()) return true;
    Range rest = ends[index];
    rest.from = std::max(rest.from, position.committed);
    bool has_more = false;
    const Reader::Visit note = [&](const EventView&) { return !(has_more = true); };
    Reader reader(call_.cluster());
    while (rest.size() > 0 && !has_more) TRY(reader.read_retrying(position.topic, rest, note));
    return !has_more;
  }

  Result<bool> has_followed(const std::string& name, const std::map<std::string, std::vector<Range>>& ends) {
    const auto group = TAKE(read_group(call_.cluster(), name));
    for (const Position& position : group.positions)
      if (const auto topic = ends.find(position.topic); topic != ends.end())
        if (auto is_done = has_read(position, topic->second); !is_done || !*is_done) return is_done;
    return true;
  }

  // Sinks and lakes store their progress in groups of this prefix.
  Status await_stores(const Lakes& lakes, Instant deadline) {
    std::vector<std::string> topics{std::ranges::find(lakes.queries(), name_, &QueryLink::name)->to};
    std::ranges::move(topics_downstream(lakes.queries(), topics), std::back_inserter(topics));
    std::map<std::string, std::vector<Range>> ends;
    for (const std::string& topic : topics) ends[topic] = TAKE(erasing::whole_log(call_.cluster(), topic));
    for (const Group& group : lakes.groups())
      for (; group.name.starts_with(lake::group_prefix); call_.cluster().pause(recompute_poll_period)) {
        const auto is_done = TAKE(has_followed(group.name, ends));
        if (is_done) break;
        if (io::boottime_now() >= deadline)
          return Error{Code::timeout,
                       fmt::format("the results are computed again, but {} has not stored them yet; it goes "
                                   "on by itself unless `edgelog status` shows a fault",
                                   group.name)};
        show_progress(fmt::format("Waiting for {} to store the new results", group.name));
      }
    return Ok{};
  }

  Status await_readers(const Lakes& lakes) {
    const Instant deadline = io::boottime_now() + wait_;
    const auto outcomes = TAKE(erasing::await_recomputation(call_.cluster(), lakes, name_, wait_));
    for (const erasing::QueryOutcome& outcome : outcomes)
      if (outcome.state == erasing::QueryOutcome::State::not_done) return Error{Code::io, outcome.line()};
    TRY(await_stores(lakes, deadline));
    return lakes.check_complete();
  }

  Status report(const RecomputeAnswer& preview) const {
    TRY(call_.done(
        fmt::format("The query {} has changed {}, added {} and retracted {}. Its readers have followed.", name_,
                    plural(preview.changed, "result"), count_text(preview.added), count_text(preview.retracted)),
        {{"changed", preview.changed}, {"added", preview.added}, {"retracted", preview.retracted}}));
    if (preview.staying.empty()) return Ok{};
    std::vector<std::string> periods;
    std::ranges::transform(preview.staying, std::back_inserter(periods), windows_text);
    return Error{Code::io, fmt::format("the windows {} keep their results, since not all their events can be read; the "
                                       "query's dead letters say why",
                                       fmt::join(periods, ", "))};
  }

  Call& call_;
  const std::string name_;
  Duration wait_{};
  RecomputedQuery query_;
  RecomputeRequest request_;
  bool is_replaced_ = false;
};

Status run_recompute(Call& call) { return RecomputeCommand(call).run(); }

}  // namespace

// clang-format off
Command recompute_command() {
  return {"recompute", "QUERY", "Apply a running query's present SQL to its past windows", run_recompute,
          {{"from", "TIME", "the first window: an age (7d), a time in the query's zone, or start"},
           {"to", "TIME", "only windows that begin before then"},
           {"table", "NAME[=KEY]", "give the period today's rows of a lookup table, or of one key; may be repeated"},
           {"wait", "DURATION", "how long to wait for each step; default: 1h"},
           {"dry-run", "", "only tell what would change"}, {"yes", "", "do not ask"}},
          {"bills --from 2026-03-01 --to 2026-06-01", "bills --from 2026-05-01 --table rooms=ams/flat-2"}};
}
// clang-format on

}  // namespace edgelog::ops::cli
