#include "cli/commands/import.h"

#include <fmt/core.h>

#include "cli/commands/call.h"
#include "cli/import/import.h"
#include "cli/import/preview.h"
#include "common/config/quantity.h"
#include "common/text/iso8601.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::ops::cli {
namespace {

using ImportFiles = std::deque<importing::Import>;

importing::ImportCounts sum_of(const ImportFiles& files) {
  importing::ImportCounts sum;
  for (const importing::Import& file : files) {
    const importing::ImportCounts& one = file.counts();
    sum = {sum.rows + one.rows,       sum.unusable + one.unusable, sum.events + one.events,
           sum.present + one.present, sum.skipped + one.skipped,   sum.written + one.written};
  }
  return sum;
}

Status for_each_file(const Call& call, ImportFiles& files, const std::function<Status(importing::Import&)>& work) {
  for (std::size_t i = 0; i < files.size(); ++i) {
    Status done = work(files[i]);
    if (done) continue;
    if (files.size() == 1 || done.error().what.find(call.words[i]) != std::string::npos) return done;
    return Error{done.error().code, fmt::format("{}: {}", call.words[i], done.error().what)};
  }
  return Ok{};
}

// Nothing is written unless every file passes.
Status preview_import(Call& call, ImportFiles& files) {
  const auto say = [&call](const std::string& line) { show_import_preview(call, line); };
  for (const std::string& path : call.words) files.emplace_back(import_options(call, path), say);
  TRY(for_each_file(call, files, &importing::Import::look_at_file));
  call.bulk = true;
  TRY(call.connect());
  TRY(for_each_file(call, files, [&](importing::Import& file) { return file.look_at_log(call.cluster(), files); }));
  if (sum_of(files).wanted() > 0)
    std::ranges::for_each(describe_target(files[0].target(), call.text("topic"), io::wall_now().value()), say);
  return Ok{};
}

Result<SettingChanges> ask_for_retention(const std::string& topic) {
  for (;;) {
    tell(fmt::format(
        "No lake keeps {}. How long should the topic keep its events? Type an age such as 3650d, or unlimited:",
        topic));
    const auto typed = read_input();
    if (!typed || typed->empty()) return Error{Code::closed, "nothing was changed"};
    const std::string_view answer = text::trim(std::string_view(*typed).substr(0, typed->find('\n')));
    if (answer == "unlimited") return SettingChanges{{"retention.ms", "-1"}};
    if (const auto age = config::parse_duration(answer); age && to_millis(*age) > 0)
      return SettingChanges{{"retention.ms", std::to_string(to_millis(*age))}};
  }
}

// Without --yes, the confirmation has shown that there is a terminal.
Status create_import_topic(Call& call, const importing::Target& target) {
  SettingChanges settings;
  if (target.lakes.empty() && call.has("yes")) settings = SettingChanges{{"retention.ms", "-1"}};
  if (target.lakes.empty() && !call.has("yes")) settings = TAKE(ask_for_retention(call.text("topic")));
  const Status created = create_topic(call.cluster(), {call.text("topic"), -1, -1, settings});
  return created || created.error().code != Code::exists ? created : call.cluster().refresh();
}

// A new building's rows are younger than its history, so a join finds none of them.
void tell_how_to_backdate(const Call& call, ImportFiles& files) {
  std::int64_t first_ms = INT64_MAX;
  for (importing::Import& file : files) first_ms = std::min(first_ms, file.file().findings().period.first_ms);
  for (const std::string& query : files[0].target().joining_queries)
    tell(printable(fmt::format(
        "The query {0} joins these events with the rows that its lookup tables had at their time. If the rows of {1} "
        "were added later, run for each such table: edgelog recompute {0} --from {2} --table TABLE={1}",
        query, call.text("site"), text::format_iso8601(WallMillis{first_ms}))));
}

Status write_files(Call& call, ImportFiles& files) {
  if (!files[0].target().exists) TRY(create_import_topic(call, files[0].target()));
  Status written = for_each_file(call, files, [&](importing::Import& file) -> Status {
    if (&file != &files[0]) TRY(file.look_again(call.cluster()));
    return file.write(call.cluster());
  });
  call.concerned = plural(sum_of(files).written, "event");
  std::string ids;
  for (const importing::Import& file : files)
    if (file.counts().written > 0) ids += ' ' + file.id();
  if (!ids.empty()) tell("To take it back: edgelog import --undo" + ids);
  if (written && !ids.empty()) tell_how_to_backdate(call, files);
  if (const auto meters = files[0].meters(); written && !meters.empty())
    tell(printable(
        fmt::format("The console charts the use of {} by month: open Sites, then {}.", meters[0], call.text("site"))));
  return written;
}

Status run_import(Call& call) {
  if (call.has("list")) return import_list(call);
  if (call.words.empty()) return Error{Code::invalid, "import expects FILE, or --list, or --undo with an id"};
  if (call.has("replace")) return import_replace(call);
  if (call.has("undo")) return import_undo(call);
  ImportFiles files;
  TRY(preview_import(call, files));
  importing::ImportCounts counts = sum_of(files);
  const auto events = [&](std::int64_t count) {
    return fmt::format("{} of {} into {}", plural(count, "event"), call.text("site"), call.text("topic"));
  };
  std::string outcome = fmt::format("This would import {}. Nothing was changed.", events(counts.wanted()));
  if (!call.has("dry-run")) {
    if (counts.wanted() > 0 && !call.has("yes"))
      TRY(confirm(printable(fmt::format("This imports {}.", events(counts.wanted()))), call.text("site")));
    TRY(write_files(call, files));
    counts = sum_of(files);
    outcome =
        counts.written > 0 ? fmt::format("Imported {}.", events(counts.written)) : "There is nothing left to import.";
    if (counts.unusable > 0) outcome += fmt::format(" {} could not be used.", plural(counts.unusable, "row"));
  }
  return call.done(outcome, {{"rows", counts.rows},
                             {"unusable", counts.unusable},
                             {"events", counts.events},
                             {"present", counts.present},
                             {"skipped", counts.skipped},
                             {"written", counts.written}});
}

}  // namespace

importing::FileOptions import_file_options(const Call& call, const std::string& path) {
  return {.path = path,
          .format = call.text("format"),
          .separator = call.text("separator"),
          .encoding = call.text("encoding"),
          .columns = call.text("columns"),
          .time = call.texts("time"),
          .zone = call.text("zone"),
          .dates = call.text("dates"),
          .from = call.text("from"),
          .to = call.text("to"),
          .shift = call.text("shift"),
          .device = call.texts("device"),
          .name = call.text("name"),
          .wide = call.has("wide"),
          .fields = call.texts("field"),
          .set = call.texts("set"),
          .drop = call.texts("drop"),
          .where = call.texts("where"),
          .text = call.texts("text"),
          .field_from = call.text("field-from"),
          .decimal = call.text("decimal"),
          .fahrenheit = call.texts("fahrenheit"),
          .mean_power = call.text("mean-power")};
}

importing::ImportOptions import_options(const Call& call, const std::string& path) {
  const bool makes_total = call.has("total") || call.has("beside") || call.has("takes-over");
  return {import_file_options(call, path),
          call.text("site"),
          call.text("topic"),
          call.text("overlap"),
          call.has("again"),
          makes_total,
          call.has("anyway"),
          call.has("beside"),
          call.texts("takes-over")};
}

void show_import_preview(const Call& call, const std::string& line) {
  (call.has("dry-run") && !call.has("json") ? print_line : tell)(printable(line));
}

// clang-format off
std::vector<Command> import_commands() {
  return {
    {"import", "[FILE...]", "Add a building's history from exported files, or take it back", run_import,
     {{"site", "SITE", "the building, with which each key begins"},
      {"topic", "TOPIC", "where the events go; it is created if it is missing"},
      {"time", "COLUMN", "the column of times; give it twice for a date and a time of day"},
      {"zone", "NAME", "the zone of times without a UTC offset, such as Europe/Amsterdam or +02:00"},
      {"shift", "DURATION", "move every row's time, such as -15m for amounts that state their end"},
      {"dates", "day-first|month-first|year-first", "how to read 03/04/2026 or 21.04.08"},
      {"device", "COLUMN", "the column of devices; several are joined with /"},
      {"name", "NAME", "the one device of the file, or what each device's name begins with"},
      {"wide", "", "each column beside the time is a device"},
      {"field", "COLUMN=FIELD", "also kWh=energy_wh*1000 or Status=direction:0=in:1=out; may be repeated"},
      {"fahrenheit", "COLUMN", "convert this column to degrees Celsius; may be repeated"},
      {"total", "", "the file's meters make the building's total in the console"},
      {"beside", "", "the same, and the total's other meters go on counting"},
      {"takes-over", "METER", "the same, for what that meter measures: the newer one counts; may be repeated"},
      {"mean-power", "start|end", "used_wh or returned_wh gets mean power; the row's time marks this end of its interval"},
      {"field-from", "COLUMN", "the column that says what the column `value` measures"},
      {"set", "FIELD=VALUE", "give every event this field; may be repeated"},
      {"text", "COLUMN", "keep this column's digits as text; may be repeated"},
      {"drop", "COLUMN", "leave this column out; may be repeated"},
      {"where", "COLUMN=PATTERN", "only these rows; * stands for any text; may be repeated"},
      {"from", "TIME", "only rows from this time on, such as 2024-03-01T00:00Z"},
      {"to", "TIME", "only rows before this time"},
      {"format", "csv|influx-csv|line-protocol|json", "default: what the first lines show"},
      {"separator", "CHARACTER", "or the word tab; default: what the first lines show"},
      {"columns", "NAME,...", "name all columns of a table, which need not have a header"},
      {"encoding", "NAME", "such as windows-1252; default: what a byte-order mark names, or else UTF-8"},
      {"decimal", "point|comma", "how to read 1,234, if no row shows it"},
      {"overlap", "skip|add", "what to do in a period in which a device has events already"},
      {"replace", "", "the rows take the place of each device's stored events, from its first row to its last"},
      {"again", "", "disregard earlier imports that retention has deleted from the log"},
      {"anyway", "", "go on although rows repeat, run backwards, are mostly unusable, were erased, or would expire"},
      {"list", "", "list the imports, with their ids"},
      {"undo", "", "take back the imports with these ids, or of these files with these flags"},
      {"dry-run", "", "show what would be imported or undone, and change nothing"},
      {"yes", "", "do not ask"}},
     {"history.csv --site ams --topic climate --dry-run",
      "history.csv --site ams --topic climate --where 'entity_id=*_temperature' --field state=temperature_c",
      "meters.csv --site ams --topic energy --zone Europe/Amsterdam --wide --field '*=energy_wh*1000'",
      "entries.csv --site ams --topic doors --zone Europe/Amsterdam --field 'Card No=card' --set event=badge",
      "usage-*.csv --site ams --topic energy --zone Europe/Amsterdam --name main --field 'kWh=used_wh*1000' --total",
      "corrected.csv --site ams --topic climate --replace",
      "--undo 5f0c2a9e41d7b386"}},
  };
}
// clang-format on

}  // namespace edgelog::ops::cli
