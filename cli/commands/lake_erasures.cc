// edgelog lake erasures.
#include <fmt/format.h>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/lake/files.h"
#include "cli/lake/lakes.h"
#include "common/config/quantity.h"
#include "common/io/files.h"
#include "common/text/lines.h"
#include "common/text/strings.h"
#include "erase/request/followed_field.h"
#include "erase/run/logs.h"
#include "erase/run/rights.h"
#include "lake/tables/records.h"
#include "ops/model/object.h"

namespace edgelog::ops::cli {
namespace {

// From the folder of a lake or a copy, or from what this command printed with --json.
Result<std::vector<lake::Request>> read_saved_requests(const std::string& path) {
  if (io::file_exists(path + "/.edgelog-bucket")) {
    const auto store = TAKE(open_store({path}));
    return lake::load_requests(*store);
  }
  const auto bytes = TAKE(io::read_file(path));
  const auto saved = TAKE(text::read_whole(bytes, path));
  std::vector<lake::Request> requests;
  json::Reader reader;
  std::string_view rest = saved;
  for (int number = 1; !rest.empty(); ++number) {
    const std::string_view line = text::take_until(rest, '\n');
    if (line.find_first_not_of(" \t\r") == std::string_view::npos) continue;
    const Object object = Object::parse(reader, line);
    const auto request = lake::decode_request(object.text("id"), object.value("request").raw);
    if (!request)
      return Error{Code::invalid,
                   fmt::format("{}:{}: expected a line of `edgelog lake erasures --json`", path, number)};
    requests.push_back(*request);
  }
  return requests;
}

Status repeat_requests(Call& call, Lakes& lakes, Duration timeout) {
  auto saved = TAKE(read_saved_requests(call.text("repeat")));
  std::vector<Lakes::Awaited> awaited;
  for (lake::Request& request : saved) {
    request.repeated = true;
    for (const std::string& name : lakes.with_table(request.topic))
      awaited.push_back({request.id, request.topic, name});
  }
  std::erase_if(saved, [&](const lake::Request& request) { return lakes.topic().requests().contains(request.id); });
  const std::string consequence = fmt::format("This repeats {} to erase that the log has lost. That cannot be undone.",
                                              plural(std::ssize(saved), "request"));
  if (!saved.empty() && !call.has("yes")) TRY(confirm(consequence, "repeat"));
  TRY(lakes.topic().send(saved));
  // A login that may only erase from the lakes leaves this to `edgelog watch`.
  const Status prepared = erasing::prepare_logins(call.cluster());
  if (const auto hidden = prepared ? erasing::hide_by_stored_requests(call.cluster()) : prepared.error(); !hidden)
    tell(printable("edgelog: warning: readers may still show erased events: " + hidden.error().what));
  return lakes.await(awaited, timeout);
}

Status print_requests(const Call& call, Lakes& lakes) {
  std::vector<const lake::Request*> requests;
  for (const auto& [id, request] : lakes.topic().requests()) requests.push_back(&request);
  std::ranges::stable_sort(requests, {}, &lake::Request::made);
  std::vector<Cells> table{{"ID", "MADE", "TABLE", "FIELDS", "ROWS", "WAITS FOR"}};
  for (const lake::Request* request : requests) {
    std::vector<std::string> fields, waiting;
    std::int64_t rows = 0;
    for (const lake::Condition& condition : request->conditions) fields.push_back(lake::asked_field(condition));
    if (request->replaced) fields = {"replaced by the import " + request->replaced->import};
    for (const std::string& name : lakes.with_table(request->topic)) {
      const lake::Reply* const reply = lakes.topic().reply(request->id, name);
      reply ? void(rows += reply->rows) : waiting.push_back(name);
    }
    const auto bound = [](const char* word, std::optional<WallMillis> time) {
      return time ? word + local_time_text(time->value()).substr(0, 19) : "";
    };
    const bool is_empty = request->from && request->to && *request->from >= *request->to;
    const std::string period =
        is_empty ? " (only corrections)" : bound(" from ", request->from) + bound(" before ", request->to);
    table.push_back({request->id, local_time_text(request->made.value()).substr(0, 19), printable(request->topic),
                     printable(joined(fields)) + (request->anywhere ? " (anywhere)" : "") + period, count_text(rows),
                     waiting.empty() ? "-" : printable(joined(waiting))});
    if (!call.has("json")) continue;
    TRY(print_json([&](Document& out) {
      out.put("id", request->id);
      out.put("table", request->topic);
      out.put("rows", rows);
      out.put_texts("waits_for", waiting);
      out.put_json("request", encode(*request));
    }));
  }
  if (!call.has("json")) print_table(std::move(table));
  return Ok{};
}

}  // namespace

Status lake_erasures(Call& call) {
  const auto timeout = config::parse_duration(call.text("wait", "10m"));
  if (!timeout) return Error{Code::invalid, "--wait: " + timeout.error().what};
  TRY(call.connect());
  Lakes lakes(call.cluster());
  TRY(lakes.find(*timeout));
  if (call.has("repeat")) TRY(repeat_requests(call, lakes, *timeout));
  TRY(print_requests(call, lakes));
  return lakes.check_complete();
}

}  // namespace edgelog::ops::cli
