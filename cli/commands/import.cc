#include "cli/commands/import.h"

#include <fmt/core.h>

#include "cli/commands/call.h"
#include "cli/import/import.h"

namespace edgelog::ops::cli {
namespace {

importing::FileOptions file_options_of(const Call& call) {
  return {.path = call.words.at(0),
          .format = call.text("format"),
          .separator = call.text("separator"),
          .encoding = call.text("encoding"),
          .columns = call.text("columns"),
          .time = call.texts("time"),
          .zone = call.text("zone"),
          .dates = call.text("dates"),
          .from = call.text("from"),
          .to = call.text("to"),
          .device = call.texts("device"),
          .name = call.text("name"),
          .wide = call.has("wide"),
          .fields = call.texts("field"),
          .set = call.texts("set"),
          .drop = call.texts("drop"),
          .where = call.texts("where"),
          .text = call.texts("text"),
          .field_from = call.text("field-from"),
          .decimal = call.text("decimal")};
}

Status run_import(Call& call) {
  const std::string site = call.text("site"), topic = call.text("topic");
  const bool is_dry = call.has("dry-run");
  const auto show = is_dry && !call.has("json") ? print_line : tell;
  importing::Import run({file_options_of(call), site, topic, call.text("overlap"), call.has("again")},
                        [show](const std::string& line) { show(printable(line)); });
  TRY(run.look_at_file());
  call.bulk = true;
  TRY(call.connect());
  TRY(run.look_at_log(call.cluster()));
  const importing::ImportCounts& counts = run.counts();
  const auto events = [&](std::int64_t count) {
    return fmt::format("{} of {} into {}", plural(count, "event"), site, topic);
  };
  std::string outcome = fmt::format("This would import {}. Nothing was changed.", events(counts.wanted()));
  if (!is_dry) {
    if (counts.wanted() > 0 && !call.has("yes"))
      TRY(confirm(printable(fmt::format("This imports {}, and cannot be undone.", events(counts.wanted()))), site));
    const Status written = run.write(call.cluster());
    call.concerned = plural(counts.written, "event");
    TRY(written);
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

// clang-format off
std::vector<Command> import_commands() {
  return {
    {"import", "FILE", "Add a building's history from an exported file", run_import,
     {{"site", "SITE", "the building, with which each key begins"},
      {"topic", "TOPIC", "where the events go; it is created if it is missing"},
      {"time", "COLUMN", "the column of times; give it twice for a date and a time of day"},
      {"zone", "NAME", "the zone of times without a UTC offset, such as Europe/Amsterdam"},
      {"dates", "day-first|month-first", "how to read 03/04/2026, if no row shows it"},
      {"device", "COLUMN", "the column of devices; several are joined with /"},
      {"name", "NAME", "the one device of the file, or what each device's name begins with"},
      {"wide", "", "each column beside the time is a device"},
      {"field", "COLUMN=FIELD", "also kWh=energy_wh*1000 or Status=direction:0=in:1=out; may be repeated"},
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
      {"encoding", "NAME", "such as windows-1252; default: UTF-8 or UTF-16"},
      {"decimal", "point|comma", "how to read 1,234, if no row shows it"},
      {"overlap", "skip|add", "what to do in a period in which a device has events already"},
      {"again", "", "disregard earlier imports that retention has deleted from the log"},
      {"dry-run", "", "show what would be imported, and change nothing"},
      {"yes", "", "do not ask"}},
     {"history.csv --site ams --topic climate --dry-run",
      "history.csv --site ams --topic climate --where 'entity_id=*_temperature' --field state=temperature_c",
      "meters.csv --site ams --topic energy --zone Europe/Amsterdam --wide --field '*=energy_wh*1000'",
      "entries.csv --site ams --topic doors --zone Europe/Amsterdam --field 'Card No=card' --set event=badge"}},
  };
}
// clang-format on

}  // namespace edgelog::ops::cli
