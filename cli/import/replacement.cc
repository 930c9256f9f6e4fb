#include "cli/import/replacement.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <charconv>
#include <ranges>

#include "cli/import/preview.h"
#include "common/text/history.h"
#include "common/text/iso8601.h"
#include "common/uplink/names.h"
#include "lake/reader/history.h"
#include "lake/reader/rereading.h"
#include "lake/rows/fixed_columns.h"
#include "lake/scan/record_maker.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/scan.h"
#include "ops/model/alerts.h"
#include "ops/model/building.h"
#include "ops/model/format.h"
#include "ops/model/happened.h"
#include "ops/model/object.h"

namespace edgelog::ops::importing {
namespace {

constexpr std::size_t compared_fields_max = 1000;

void add_number(PastFigures::Numbers& numbers, std::string_view written) {
  double number = 0;
  std::from_chars(written.data(), written.data() + written.size(), number);
  if (numbers.count++ == 0) numbers.least = numbers.greatest = number;
  numbers.sum += number;
  numbers.least = std::min(numbers.least, number);
  numbers.greatest = std::max(numbers.greatest, number);
}

// A value that is no object has one field without a name, which no file can give.
void add_to_figures(PastFigures& figures, const FileEvent& event, json::Reader& reader) {
  ++figures.events;
  std::set<std::string>& fields = figures.fields[std::string(event.device)];
  const Object object = Object::parse(reader, event.value);
  if (!object.valid() && !event.value.empty()) fields.emplace();
  for (const auto& [name, value] : object) {
    if (value.kind == json::Kind::null || fields.size() >= compared_fields_max) continue;
    fields.emplace(name);
    figures.kinds[std::string(name)].insert(value.kind);
    if (value.kind == json::Kind::number) add_number(figures.numbers[std::string(name)], value.text);
  }
}

class PastSurvey {
 public:
  PastSurvey(const ReplacedEvents& events, std::string import, bool takes_any_time = false)
      : events_(events), import_(std::move(import)), takes_any_time_(takes_any_time) {}

  Result<StoredPast> run(Cluster& cluster) {
    const Period period = events_.file.findings().period;
    lake::Selection selection{.within = {events_.site}, .from_ms = period.first_ms, .to_ms = period.last_ms + 1};
    if (takes_any_time_) selection = {.within = {events_.site}};
    const auto history = TAKE(History::open(cluster, events_.topic, selection, Prefer::log));
    for (const MissingPeriod& missing : history.missing())
      if (missing.is_temporary()) return missing.error();
    for (const lake::DataFile& file : history.archive().files()) TRY(add_file(history.archive(), file));
    const Reader::Visit visit = [this](const EventView& event) {
      add(event.key(), event.value(), when_happened(event), event.header(text::import_header));
      return true;
    };
    TRY(history.read_log(cluster, Search{events_.topic, {events_.site + '/'}}.site_tags(), visit));
    return std::move(past_);
  }

 private:
  void add(std::string_view key, std::string_view value, Happened time, std::string_view import) {
    if (++searched_ % 65'536 == 0) show_progress("Reading the stored events: " + count_text(searched_));
    if (key.size() <= events_.site.size() || !is_key_of(events_.site, key)) return;
    const auto& devices = events_.file.findings().devices;
    const auto device = devices.find(key.substr(events_.site.size() + 1));
    if (device == devices.end() || (!takes_any_time_ && !device->second.period.has(time.at_ms))) return;
    PastFigures& figures = import == import_ ? past_.own : past_.others;
    figures.arrivals.add(time.arrival_ms);
    add_to_figures(figures, {device->first, time.at_ms, value}, json_);
  }

  void add_rows(const lake::Rows& rows, lake::RecordMaker& maker) {
    for (std::size_t row = 0; row < rows.count; ++row) {
      const lake::Event event = maker.make(rows, row);
      const auto import = std::ranges::find(event.headers, text::import_header, &lake::EventHeader::name);
      add(event.key.value_or(""), event.value.value_or(""),
          {rows.cell(lake::fixed::event_time, row).value_or(0) / 1000, event.at_ms},
          import == event.headers.end() ? "" : import->value.value_or(""));
    }
  }

  Status add_file(const Archive& archive, const lake::DataFile& file) {
    lake::RecordMaker maker(archive.columns());
    const auto pieces = TAKE(archive.pieces(file));
    for (const lake::Piece& piece : pieces) {
      const auto rows = TAKE(archive.read(piece, maker.needed()));
      add_rows(rows, maker);
    }
    return Ok{};
  }

  const ReplacedEvents& events_;
  const std::string import_;
  const bool takes_any_time_;
  StoredPast past_;
  std::int64_t searched_ = 0;
  json::Reader json_;
};

Result<std::map<std::string, lake::Request>> stored_requests(Cluster& cluster) {
  cli::ErasureTopic stored(cluster);
  if (cluster.topic(lake::erasures_topic)) TRY(stored.catch_up());
  return stored.requests();
}

std::string next_replacement_id(const std::string& id) {
  return fmt::format("{:016x}", uplink::sha256_prefix("replacing " + id));
}

// After a restore, only a lake may have its events. Readers then show them, but queries do not count them.
bool is_finished_in_log(const Imports& imports, const std::string& id) {
  const auto record = imports.records.find(id);
  return record != imports.records.end() && record->second.events >= 0;
}

std::string numbers_text(const PastFigures& figures, const std::string& field) {
  const auto found = figures.numbers.find(field);
  if (found == figures.numbers.end()) return "no numbers";
  const auto& [count, sum, least, greatest] = found->second;
  return fmt::format("{:.10g} to {:.10g}, mean {:.6g}, sum {:.10g}", least, greatest, sum / static_cast<double>(count),
                     sum);
}

// As SQL has a name or a text.
std::string between(char quote, std::string_view word) {
  std::string quoted(1, quote);
  for (const char c : word) quoted.append(c == quote ? 2 : 1, c);
  return quoted + quote;
}

// Its result is a file with which a second replacement takes this one back.
std::string export_sql(const ReplacementPlan& plan, const ReplacedEvents& events) {
  std::vector<std::string> columns{"device", "event_time"}, devices;
  for (const std::string& field : std::views::keys(plan.stored.kinds)) columns.push_back(between('"', field));
  for (const std::string& device : std::views::keys(plan.stored.fields)) devices.push_back(between('\'', device));
  return fmt::format("SELECT {} FROM {} WHERE site = {} AND device IN ({})", fmt::join(columns, ", "),
                     between('"', events.topic), between('\'', events.site), fmt::join(devices, ", "));
}

}  // namespace

std::string replacement_request_id(const std::string& import, const std::string& topic) {
  return fmt::format("{:016x}", uplink::sha256_prefix(fmt::format("replacement {} {}", import, topic)));
}

Result<bool> has_replaced(Cluster& cluster, const ImportRecord& record) {
  const auto requests = TAKE(stored_requests(cluster));
  return requests.contains(replacement_request_id(record.id, record.topic));
}

Result<StoredPast> read_stored_past(Cluster& cluster, const ReplacedEvents& events, const std::string& import) {
  return reading_again_if_replaced([&] { return PastSurvey(events, import).run(cluster); });
}

Result<FieldKinds> read_stored_kinds(Cluster& cluster, const ReplacedEvents& events) {
  constexpr const char* no_import = "-";
  auto past = TAKE(read_stored_past(cluster, events, no_import));
  if (past.others.events == 0)
    past = TAKE(reading_again_if_replaced([&] { return PastSurvey(events, no_import, true).run(cluster); }));
  return std::move(past.others.kinds);
}

// I6. The same file is imported again if other events have come since, or if a restore has taken its own.
Result<ReplacementPlan> plan_replacement(Cluster& cluster, const ReplacedEvents& events) {
  const auto requests = TAKE(stored_requests(cluster));
  const auto imports = TAKE(read_imports(cluster));
  ImportRecord record = record_for(events.site, events.topic, events.file.findings());
  const lake::Request* last = nullptr;
  for (record.id = next_replacement_id(record.id);; record.id = next_replacement_id(record.id)) {
    const auto request = requests.find(replacement_request_id(record.id, events.topic));
    if (request != requests.end() && request->second.replaced)
      last = &request->second;
    else if (!imports.undone.contains(record.producer()))
      break;
  }
  ReplacementPlan plan{record.id};
  const Period period = events.file.findings().period;
  plan.follows_another = std::ranges::any_of(std::views::values(requests), [&](const lake::Request& one) {
    return one.replaced && one.topic == events.topic && one.from <= WallMillis{period.last_ms} &&
           one.to > WallMillis{period.first_ms};
  });
  json::Reader reader;
  TRY(events.file.read([&](const FileEvent& event) -> Status {
    add_to_figures(plan.in_file, event, reader);
    return Ok{};
  }));
  if (last != nullptr && is_finished_in_log(imports, last->replaced->import) && !imports.records.contains(plan.id)) {
    auto past = TAKE(read_stored_past(cluster, events, last->replaced->import));
    if (past.own.events == plan.in_file.events && past.others.arrivals.last_ms <= last->made.value())
      return ReplacementPlan{last->replaced->import, last->made, std::move(plan.in_file), std::move(past.others)};
  }
  auto past = TAKE(read_stored_past(cluster, events, plan.id));
  plan.stored = std::move(past.others);
  return plan;
}

Status check_keeps_fields(const ReplacementPlan& plan, const FileOptions& options) {
  for (const auto& [device, fields] : plan.stored.fields)
    for (const std::string& field : fields) {
      const auto names_it = [&field](const std::string& given) { return means_column(given, field); };
      if (plan.in_file.fields.at(device).contains(field) || std::ranges::any_of(options.drop, names_it)) continue;
      if (field.empty())
        return Error{Code::invalid, fmt::format(R"(stored events of "{}" are no JSON objects, so no file can replace )"
                                                "them; leave that device out",
                                                device)};
      return Error{Code::invalid,
                   fmt::format(R"(stored events of "{0}" have the field {1}, which the file lacks, so it would be )"
                               "lost. Add that column; if the field is to go, also add --drop {1}",
                               device, field)};
    }
  return Ok{};
}

Status check_replaces_events(const ReplacementPlan& plan, const ReplacedEvents& events) {
  for (const std::string& device : std::views::keys(plan.in_file.fields))
    if (device.starts_with(events.site + '/') && !plan.stored.fields.contains(device))
      return Error{Code::invalid, fmt::format(R"(expected a device's name, but "{}" is a whole key, with its site. )"
                                              "Export the columns device and event_time instead of key and time_ms",
                                              device)};
  if (plan.stored.events > 0 || plan.follows_another) return Ok{};
  return Error{Code::invalid,
               fmt::format("{} has no event of the file's devices at {} in their periods, so nothing would be "
                           "replaced. Check the site, the devices and the times; to add the rows, leave out --replace",
                           events.topic, events.site)};
}

std::vector<std::string> describe_replacement(const ReplacementPlan& plan, const ReplacedEvents& events) {
  const Period period = events.file.findings().period;
  std::vector<std::string> lines{fmt::format(
      "{} of the file would take the place of {} of {} in {}, from {}.", plural(plan.in_file.events, "event"),
      plural(plan.stored.events, "stored event"), plural(std::ssize(plan.stored.fields), "device"), events.topic,
      period_text(period, events.file.options().zone))};
  std::set<std::string> fields;
  for (const PastFigures* side : {&plan.stored, &plan.in_file}) fields.insert_range(std::views::keys(side->numbers));
  for (const std::string& field : fields)
    lines.push_back(fmt::format("  {}: now {}; then {}", field, numbers_text(plan.stored, field),
                                numbers_text(plan.in_file, field)));
  for (const auto& [device, own] : plan.in_file.fields)
    if (!plan.stored.fields.contains(device))
      lines.push_back(
          fmt::format(R"(The device "{}" has no stored event in its period, so its rows are only added.)", device));
  lines.emplace_back(
      "Alarms, queries with previous(), webhooks, tables of latest rows and viewers who are limited to agents skip "
      "imports. They would lose the stored events, and not get the new ones.");
  if (plan.stored.events == 0) return lines;
  lines.push_back(
      fmt::format("To keep the stored events, first run: edgelog query {} --from {} --to {} --csv > old.csv",
                  shell_word(export_sql(plan, events)), text::format_iso8601(WallMillis{period.first_ms}),
                  text::format_iso8601(WallMillis{period.last_ms + 1})));
  return lines;
}

}  // namespace edgelog::ops::importing
