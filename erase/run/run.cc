#include "erase/run/run.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>

#include "common/io/loop.h"
#include "erase/run/queries.h"
#include "erase/run/rights.h"
#include "ops/adapters/terminal.h"
#include "ops/model/format.h"

namespace edgelog::ops::erasing {
namespace {

// Returns how many lines it has added.
std::int64_t add_remainder_lines(const std::vector<Remainder>& remainders, Remainder::End end,
                                 std::vector<std::string>& lines) {
  std::vector<std::string> own;
  for (const Remainder& remainder : remainders) {
    const std::string line = "  " + remainder.line() + ".";
    if (remainder.end == end && std::ranges::count(own, line) == 0) own.push_back(line);
  }
  if (own.empty()) return 0;
  lines.emplace_back(end == Remainder::End::by_itself ? "These copies end by themselves:"
                                                      : "These copies need a step from you:");
  lines.insert(lines.end(), own.begin(), own.end());
  return std::ssize(own);
}

}  // namespace

// Queries compute from what the log and the lakes have left, and sinks store their corrections.
Run::Run(Act& act, std::unique_ptr<Store> backups) : act_(act) {
  stores_.push_back(std::move(backups));
  Store& log = *stores_.emplace_back(store_of_log(act));
  stores_.push_back(store_of_devices(act));
  stores_.push_back(store_of_lakes(act));
  stores_.push_back(store_of_queries(act, log));
  stores_.push_back(store_of_sinks(act));
  stores_.push_back(store_of_other_copies(act));
}

Status Run::preview(Preview& preview) {
  for (const auto& store : stores_) TRY(store->preview(preview));
  if (!act_.letters.empty())
    preview.lines.push_back(fmt::format("A replay has made some of these events. Their {} would go too.",
                                        plural(std::ssize(act_.letters), "dead letter")));
  // A login that may not manage users can still see the preview.
  if (const auto of_logins = preview_logins(act_.cluster)) preview.lines.append_range(*of_logins);
  return Ok{};
}

Status Run::store_requests() {
  const auto& stored = act_.lakes.topic().requests();
  std::vector<lake::Request> fresh = act_.requests;
  std::erase_if(fresh, [&](const lake::Request& request) { return stored.contains(request.id); });
  TRY(prepare_logins(act_.cluster));
  TRY(list_lake_periods(act_.cluster, act_.lakes, fresh));
  TRY(act_.cluster.refresh());  // A topic may have got partitions while the question waited.
  // Results come first, so that none which lies below its request's end stems from a later event.
  for (lake::Request& request : std::views::reverse(fresh)) {
    TRY(cli::mark_events(act_.cluster, request));
    if (!request.replaced) request.made = io::wall_now();
  }
  for (auto next = fresh.begin(); lake::Request& request : act_.requests)
    request = stored.contains(request.id) ? stored.at(request.id) : *next++;
  return act_.lakes.topic().send(fresh);
}

// What a backup keeps depends on how long the log does, so the backups obey first and report last.
void Run::finish(Outcome& outcome) {
  for (const auto& store : stores_)
    if (const Status obeyed = store->obey(outcome); !obeyed) outcome.failures.push_back(obeyed.error().what);
  for (const auto& store : stores_ | std::views::drop(1)) store->add_remains(outcome);
  stores_.front()->add_remains(outcome);
  if (const Status complete = act_.lakes.check_complete(); !complete) outcome.failures.push_back(complete.error().what);
}

ClosingList closing_list(const Outcome& outcome) {
  ClosingList list{outcome.done};
  if (list.lines.empty() && outcome.failures.empty()) list.lines.emplace_back("There was nothing to erase.");
  list.lines.append_range(outcome.checked);
  add_remainder_lines(outcome.remainders, Remainder::End::by_itself, list.lines);
  list.steps = add_remainder_lines(outcome.remainders, Remainder::End::by_step, list.lines);
  return list;
}

Status verdict_on(const Act& act, const Outcome& outcome) {
  const char* const correction = act.is_undo() ? "undo" : "replacement";
  if (!outcome.failures.empty())
    return Error{Code::io,
                 printable(fmt::format("the {} is not complete, so repeat this command: {}",
                                       act.is_erasure() ? "erasure" : correction, fmt::join(outcome.failures, "; ")))};
  if (outcome.doubled.empty()) return Ok{};
  return Error{Code::io,
               printable(fmt::format("both versions may count in {}. Delete the old rows of the file's devices and "
                                     "periods there; the new ones have the edgelog_import {}, if the table has that "
                                     "column. Repeating this command neither does that nor checks it",
                                     joined(outcome.doubled), act.requests.front().replaced->import))};
}

}  // namespace edgelog::ops::erasing
