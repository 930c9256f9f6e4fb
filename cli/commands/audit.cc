// edgelog audit.
#include <fmt/core.h>

#include <set>
#include <utility>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "common/csv/writer.h"
#include "common/text/strings.h"
#include "ops/kafka/sites.h"
#include "ops/kafka/topics.h"
#include "ops/kafka/trail.h"

namespace edgelog::ops::cli {
namespace {

// Prints entries as they come, because a trail may hold millions.
class TrailPrinter {
 public:
  explicit TrailPrinter(const Call& call) : call_(call), sheet_(call.has("semicolons") ? ';' : ',') {
    if (call.has("csv"))
      print_csv(csv::byte_order_mark, {"time", "user", "address", "source", "action", "topic", "site", "from", "to",
                                       "fields", "detail", "count", "writer"});
    else if (!call.has("json"))
      table_.push_back({"TIME", "USER", "FROM", "SOURCE", "ACTION", "TOPIC", "WRITER", "DETAIL"});
  }

  void print(const TrailRow& row) {
    constexpr std::size_t table_rows_max = 10'000;
    if (call_.has("json")) return print_line(printable_json(document([&](Document& out) { describe(out, row); })));
    if (call_.has("csv"))
      return print_csv("", {time_text(row.time_ms), row.user, row.address, row.source, row.action, row.topic, row.site,
                            time_text(row.from_ms), time_text(row.to_ms), row.fields, row.detail,
                            std::to_string(row.count), row.writer});
    table_.push_back(
        {time_text(row.time_ms), row.user, row.address, row.source, row.action, row.topic, row.writer, summary(row)});
    if (table_.size() >= table_rows_max) finish();
  }

  void finish() { print_table(std::exchange(table_, {})); }

 private:
  static std::string time_text(std::int64_t ms) { return ms < 0 ? "" : local_time_text(ms).substr(0, 19); }

  static std::string summary(const TrailRow& row) {
    std::string text = row.detail;
    const auto add = [&text](const char* name, const std::string& value) {
      if (!value.empty()) text += fmt::format("{}{} {}", text.empty() ? "" : "; ", name, value);
    };
    add("site", row.site);
    add("from", time_text(row.from_ms));
    add("to", time_text(row.to_ms));
    add("fields", row.fields);
    add("count", row.count > 1 ? count_text(row.count) : "");
    return text;
  }

  void print_csv(const char* prefix, const Cells& cells) {
    for (const std::string& cell : cells) sheet_.text(cell);
    sheet_.end_row();
    std::string line = prefix + sheet_.take();
    line.pop_back();  // print_line() adds the line feed
    print_line(line);
  }

  const Call& call_;
  csv::Writer sheet_;
  std::vector<Cells> table_;
};

// An empty list for a misspelt action would read as "nobody did that".
Status check_trail_action(const std::string& action) {
  const std::vector<std::string> known = text::split(
      "login logout failed-login view search chart download read create-topic change-topic delete-topic delete-records "
      "change-user change-rights change-quota change-cluster restore invite revoke order erase backup ask-site forget "
      "replace-ca change-site change-device mute unmute acknowledge dry-run lost unreadable",
      ' ');
  if (action.empty() || std::ranges::count(known, action) > 0) return Ok{};
  return Error{Code::invalid, fmt::format("--action: expected one of {}, got \"{}\"", joined(known), action)};
}

Result<TrailQuery> trail_query_of(const Call& call) {
  TRY(check_trail_action(call.text("action")));
  if (call.has("csv") && call.has("json")) return Error{Code::invalid, "--csv cannot be combined with --json"};
  if (call.has("semicolons") && !call.has("csv")) return Error{Code::invalid, "--semicolons needs --csv"};
  TrailQuery query{call.text("user"), call.text("topic"), call.text("action"), call.text("site")};
  TRY(call.time("from", query.from_ms));
  TRY(call.time("to", query.to_ms));
  if (query.from_ms == at_end) query.from_ms = io::wall_now().value();
  if (query.to_ms == at_end) query.to_ms = INT64_MAX;
  return query;
}

Status enable_audit(Call& call) {
  for (const char* flag : {"user", "topic", "site", "action", "from", "to", "csv"})
    if (call.has(flag)) return Error{Code::invalid, fmt::format("--enable cannot be combined with --{}", flag)};
  TRY(call.await_cluster());
  const auto changed = TAKE(enable_trail(call.cluster()));
  // `edgelog setup` runs this command after each upgrade, as an administrator.
  const auto marked = mark_old_viewers(call.cluster());
  if (!marked)
    return Error{marked.error().code, fmt::format("the audit trail is enabled, but the viewers from 0.5 cannot be "
                                                  "marked as upgraded: {}; repeat this command",
                                                  marked.error().what)};
  const std::int64_t users = changed + *marked;
  return call.done(fmt::format("The audit trail is enabled; the rights of {} changed", plural(users, "user")),
                   {{"users", users}});
}

}  // namespace

Status audit_command(Call& call) {
  if (call.has("enable")) return enable_audit(call);
  const auto query = TAKE(trail_query_of(call));
  TRY(call.connect());
  const auto erasures = TAKE(trail_erasures(call.cluster()));

  TrailPrinter printer(call);
  std::set<std::string> printed;
  for (const TrailRow& row : erasures) {
    tell(printable(
        fmt::format("edgelog: entries may be missing: on {}, {} {}", local_time_text(row.time_ms), row.user,
                    row.action == "delete-topic" ? "deleted the trail" : "changed the trail: " + row.detail)));
    if (query.matches(row) && printed.insert(row.id).second) printer.print(row);
  }
  TRY(read_trail(call.cluster(), query, [&](const TrailRow& row) {
    if (!printed.contains(row.id)) printer.print(row);
  }));
  printer.finish();
  return Ok{};
}

}  // namespace edgelog::ops::cli
