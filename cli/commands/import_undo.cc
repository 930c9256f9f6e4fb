// `edgelog import --list` and `--undo`.
#include <fmt/core.h>

#include "cli/commands/call.h"
#include "cli/commands/erase_command.h"
#include "cli/commands/import.h"
#include "cli/import/identity.h"
#include "cli/import/preview.h"
#include "cli/import/replacement.h"
#include "cli/import/undo.h"

namespace edgelog::ops::cli {
namespace {

using importing::ImportRecord;

std::string import_state(const ImportRecord& record) {
  if (record.undone) return "undone";
  if (record.lost) return "lost";
  return record.events < 0 ? "unfinished" : "finished";
}

void describe_import(Document& out, const ImportRecord& record) {
  out.put("id", record.id);
  out.put("imported_ms", record.imported_ms);
  out.put("site", record.site);
  out.put("topic", record.topic);
  out.put("state", import_state(record));
  out.put("events", record.events);
  out.put("first_ms", record.period().first_ms);
  out.put("last_ms", record.period().last_ms);
}

// What the words of the command name. A file without an import stands in `unknown` as the import that it would be.
struct NamedImports {
  std::vector<ImportRecord> found;
  std::vector<std::pair<std::string, ImportRecord>> unknown;
};

Status add_named_import(const Call& call, const std::string& word, const importing::Imports& all, NamedImports& named) {
  if (const auto found = all.records.find(word); found != all.records.end()) {
    named.found.push_back(found->second);
    return Ok{};
  }
  if (!call.has("site") || !call.has("topic"))
    return Error{
        Code::invalid,
        fmt::format(
            R"(--undo: expected an id from `edgelog import --list`, or a file with the flags of its import, got "{}")",
            word)};
  importing::EventFile file(import_file_options(call, word), io::wall_now().value());
  TRY(file.survey([](std::int64_t rows) { show_progress("Checking: " + plural(rows, "row")); }));
  ImportRecord own = record_for(call.text("site"), call.text("topic"), file.findings());
  if (auto record = find_import(file.options(), own, all))
    named.found.push_back(std::move(*record));
  else
    named.unknown.emplace_back(word, std::move(own));
  return Ok{};
}

// A file that `--overlap skip` has left out whole has no import. Neither has one that was edited or downloaded
// again since. But then it shares a period with an import that the command does not name, and either begins or ends
// with that one or reaches beyond all imports.
bool was_skipped_whole(const Call& call, const ImportRecord& own, const NamedImports& named,
                       const importing::Imports& all) {
  if (call.text("overlap") != "skip" || named.found.empty()) return false;
  const importing::Period period = own.period();
  bool meets_unnamed = false, has_earlier = false, has_later = false;
  for (const auto& [id, other] : all.records) {
    const bool is_named = std::ranges::count(named.found, id, &ImportRecord::id) > 0;
    if ((other.undone && !is_named) || !share_a_period(own, other)) continue;
    const importing::Period theirs = other.period();
    if (!is_named && (theirs.first_ms == period.first_ms || theirs.last_ms == period.last_ms)) return false;
    meets_unnamed |= !is_named;
    has_earlier |= theirs.first_ms <= period.first_ms;
    has_later |= theirs.last_ms >= period.last_ms;
  }
  return !meets_unnamed || (has_earlier && has_later);
}

Result<std::vector<ImportRecord>> preview_undo(Call& call) {
  const auto all = TAKE(importing::read_imports(call.cluster()));
  NamedImports named;
  for (const std::string& word : call.words) TRY(add_named_import(call, word, all, named));
  for (const auto& [path, own] : named.unknown) {
    if (!was_skipped_whole(call, own, named, all))
      return Error{Code::not_found,
                   fmt::format("{} was not imported with these flags; give those of the mistaken command, or an id "
                               "from `edgelog import --list`",
                               path)};
    show_import_preview(call, path + " has no import to undo, as when --overlap skip has left out all of its rows.");
  }
  for (const ImportRecord& record : named.found) {
    const auto is_replacement = TAKE(has_replaced(call.cluster(), record));
    if (is_replacement)
      return Error{Code::invalid, fmt::format("the import {} has replaced other events, so an undo would leave none; "
                                              "import the right rows with --replace",
                                              record.id)};
    const auto lines = TAKE(describe_undo(call.cluster(), record, all));
    for (const std::string& line : lines) show_import_preview(call, line);
  }
  return std::move(named.found);
}

}  // namespace

Status import_list(Call& call) {
  if (!call.words.empty() || call.has("undo"))
    return Error{Code::invalid, "--list takes no file and no --undo; --site and --topic narrow it"};
  TRY(call.connect());
  const auto all = TAKE(importing::read_imports(call.cluster()));
  std::multimap<std::int64_t, const ImportRecord*> by_time;
  for (const auto& [id, record] : all.records)
    if (call.text("site", record.site) == record.site && call.text("topic", record.topic) == record.topic)
      by_time.emplace(record.imported_ms, &record);
  std::vector<Cells> table{{"ID", "IMPORTED", "SITE", "TOPIC", "STATE", "EVENTS", "PERIOD"}};
  for (const auto& entry : by_time) {
    const ImportRecord& record = *entry.second;
    if (call.has("json")) TRY(print_json([&record](Document& out) { describe_import(out, record); }));
    table.push_back({record.id, local_time_text(record.imported_ms).substr(0, 16), record.site, record.topic,
                     import_state(record), count_text(record.events), period_text(record.period(), record.zone)});
  }
  if (!call.has("json")) print_table(std::move(table));
  return Ok{};
}

Status import_undo(Call& call) {
  TRY(call.connect());
  const auto records = TAKE(preview_undo(call));
  std::int64_t imports = 0, events = 0;
  for (const ImportRecord& record : records) {
    if (record.undone) continue;
    ++imports;
    events += std::max<std::int64_t>(0, record.events);
  }
  const std::string what = fmt::format("{} with {}", plural(imports, "import"), plural(events, "event"));
  const std::string nothing = "There is nothing left to undo.";
  if (call.has("dry-run"))
    return call.done(imports == 0 ? nothing : fmt::format("This would undo {}. Nothing was changed.", what),
                     {{"events", events}});
  if (imports > 0 && !call.has("yes"))
    TRY(confirm(fmt::format("This undoes {}. Only the files can bring them back.", what), records.front().site));
  call.concerned = "undo of " + what;
  for (const ImportRecord& record : records) {
    call.concerned_sites.push_back(record.site);
    TRY(hide_import(call.cluster(), record));
  }
  Lakes lakes(call.cluster());
  erasing::Act act{call.cluster(), lakes, call.has("timeout") ? call.cluster().options().timeout : seconds(600)};
  TRY(lakes.find(std::min<Duration>(act.timeout, seconds(10))));
  TRY(request_undo(act, records));
  erasing::Run run = run_of(call, act);
  return finish_run(call, act, run, {.done = {imports == 0 ? nothing : fmt::format("Undid {}.", what)}}, events);
}

}  // namespace edgelog::ops::cli
