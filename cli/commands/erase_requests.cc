// The flags of `edgelog erase`, the requests that they make, and the preview of the lakes.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>
#include <set>

#include "cli/commands/erase_command.h"
#include "cli/commands/site_period.h"
#include "common/config/quantity.h"
#include "common/io/files.h"
#include "common/sasl/scram.h"
#include "common/text/iso8601.h"
#include "common/text/strings.h"
#include "lake/requests/followed_field.h"
#include "lake/requests/versions.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops::cli {

Status EraseCommand::read_conditions() {
  for (const std::string& given : call_.texts("where")) {
    auto where = TAKE(erasing::parse_where(given));
    conditions_.push_back(std::move(where));
  }
  const std::string field = call_.text("field"), path = call_.text("values-file");
  if (call_.has("field") != call_.has("values-file") || (call_.has("field") && field.empty()))
    return Error{Code::invalid,
                 "expected --field and --values-file together, such as --field card --values-file cards.txt"};
  if (field.contains('='))
    return Error{Code::invalid, "--field: expected a field's name without =, since the file has the values"};
  if (call_.has("values-file")) {
    const auto bytes = TAKE(io::read_file(path));
    auto listed = TAKE(erasing::parse_values_file(field, bytes, path));
    conditions_.push_back(std::move(listed));
  }
  return erasing::check_conditions(conditions_);
}

Status EraseCommand::read_flags() {
  TRY(read_conditions());
  for (const std::string& word : call_.words)
    for (const std::string& table : text::split(word, ','))
      if (std::ranges::find(tables_, table) == tables_.end()) tables_.push_back(table);
  if (tables_.empty()) return Error{Code::invalid, "expected the name of a topic, or '*' for all"};
  takes_all_topics_ = std::ranges::contains(tables_, "*");
  if (call_.has("csv") && (!call_.has("dry-run") || call_.has("json") || tables_.size() > 1 || takes_all_topics_))
    return Error{Code::invalid, "--csv needs --dry-run and one topic, and cannot be combined with --json"};
  const auto timeout = config::parse_duration(call_.text("wait", "10m"));
  if (!timeout) return Error{Code::invalid, "--wait: " + timeout.error().what};
  timeout_ = *timeout;
  return read_period();
}

Status EraseCommand::read_period() {
  std::int64_t from = at_start, to = at_end;
  TRY(read_site_period(call_, erasing::named_sites(conditions_), from, to));
  if (from == at_end || to == at_start || (to != at_end && std::max<std::int64_t>(from, 0) >= to))
    return Error{Code::invalid,
                 "expected --from before --to; for all of 1 March, give --from 2026-03-01 --to 2026-03-02"};
  if (from > io::wall_now().value())
    return Error{Code::invalid, "--from: expected a time in the past, since later events are never erased"};
  if (from != at_start) from_ = WallMillis{from};
  if (to != at_end) to_ = WallMillis{to};
  return Ok{};
}

// In UTC, so that it shows how a date without a zone was read.
std::string EraseCommand::period_phrase() const {
  return (from_ ? " from " + text::format_iso8601(*from_) : "") + (to_ ? " before " + text::format_iso8601(*to_) : "");
}

// A site is no person, and must keep its later results even if a table gives its name.
bool EraseCommand::is_carried(const Lakes& lakes, const std::string& table) const {
  if (call_.has("anywhere")) return carries_field(lakes.queries(), table, std::nullopt);
  const auto is_from_table = [&](const std::string& name) { return carries_field(lakes.queries(), table, name); };
  return std::ranges::any_of(conditions_, [&](const Where& where) {
    return text::lower_case(where.field) != "site" &&
           std::ranges::any_of(lake::names_in_field(field_in(lakes, table, where.field)), is_from_table);
  });
}

// A copy has the columns of its original.
std::string EraseCommand::field_in(const Lakes& lakes, std::string table, const std::string& field) const {
  while (std::ranges::count(copies_.names, table) > 0) table = lakes.topic().copies().at(table).original;
  const auto results = carrying_.find(table);
  return results == carrying_.end() ? field : lake::followed_field(field, results->second.at(field));
}

std::vector<std::string> EraseCommand::notes_on_copies(const Lakes& lakes) const {
  std::vector<std::string> sentences;
  for (const std::string& name : copies_.names)
    sentences.push_back(fmt::format("The request also covers {}, which is a copy of {}.", name,
                                    lakes.topic().copies().at(name).original));
  for (const std::string& name : copies_.replaced)
    sentences.push_back(
        fmt::format("An earlier topic {0} was a copy of {1}. If a table of {0} still has its rows, erase there too.",
                    name, lakes.topic().copies().at(name).original));
  return sentences;
}

std::vector<std::string> EraseCommand::notes_on_results(const Lakes& lakes) const {
  std::vector<std::string> sentences;
  for (const lake::Request& request : requests_) {
    if (!request.results) continue;
    sentences.push_back(fmt::format(
        "The request also covers results of {} that a query computes later from earlier events.", request.topic));
    if (is_carried(lakes, request.topic))
      sentences.push_back(fmt::format(
          "That query takes the value from a joined table or from previous(), so it can write it again at any time. {} "
          "Remove the person from such a table too.",
          to_ ? "Because of --to, results after the period stay."
              : "So the request covers all its future results with this value; --to would spare them."));
    if (const std::int64_t back_ms = request.results->back_ms; back_ms > 0 && back_ms < lake::span_ms_max)
      sentences.push_back(fmt::format("That query looks back, so this includes the windows that begin up to {} later.",
                                      config::write_duration(milliseconds(back_ms))));
  }
  return sentences;
}

// Hidden events count as found, so a repeated command names the same values while the log has their events.
std::vector<std::string> EraseCommand::notes_on_unmet_values() const {
  std::set<std::string> salts;
  for (const lake::Request& request : requests_) salts.insert(request.salt);
  const auto is_met = [&](const std::string& value) {
    const auto has_hash = [&](const lake::Digest& digest) { return previewed_.hashes.contains(digest.hash); };
    return std::ranges::any_of(
        salts, [&](const std::string& salt) { return std::ranges::any_of(lake::digests_of(salt, value), has_hash); });
  };
  const char* const narrowed = conditions_.size() > 1 || from_ || to_ ? " that meets all conditions" : "";
  std::vector<std::string> sentences;
  for (const auto& [field, values, origins] : conditions_)
    for (const std::string& value : values)
      if (!is_met(value))
        sentences.push_back(fmt::format(R"(Found no event with the {} "{}"{}{}.)", field, value,
                                        origins.empty() ? "" : " (" + origins.at(value) + ')', narrowed));
  return sentences;
}

// A topic needs no table, since a lake that takes it up later obeys the request too. A lake that has been stopped for
// long is not known at all, and may have any table.
std::vector<std::string> EraseCommand::lakes_to_await(const Lakes& lakes, const std::string& table) const {
  std::vector<std::string> known = lakes.with_table(table);
  if (!call_.has("lake")) return known;
  std::vector<std::string> chosen = text::split(call_.text("lake"), ',');
  const bool is_named = !carrying_.contains(table) && !std::ranges::contains(copies_.names, table);
  std::erase_if(chosen, [&](const std::string& name) {
    return !std::ranges::contains(known, name) && (!is_named || lakes.topic().lakes().contains(name));
  });
  return chosen;
}

std::string EraseCommand::salt_for(const Lakes& lakes, const std::string& table) {
  for (const auto& [id, earlier] : std::views::reverse(lakes.topic().requests()))
    if (earlier.topic == table) return earlier.salt;
  return text::hex(sasl::random_bytes(16));
}

lake::Request EraseCommand::request_for(const Lakes& lakes, const std::string& table) const {
  lake::Request request{text::hex(sasl::random_bytes(8)), table, salt_for(lakes, table), {}, call_.has("anywhere")};
  request.version = lake::everywhere_version;
  request.has_keys_below = std::ranges::any_of(conditions_, lake::is_path_field, &Where::field);
  request.from = from_;
  request.to = to_;
  request.results = span_of_results(lakes.queries(), table);
  if (request.results && !to_ && is_carried(lakes, table)) request.results->back_ms = lake::span_ms_max;
  for (const auto& [field, values, origins] : conditions_) {
    std::vector<lake::Digest>& digests =
        request.conditions.emplace_back(lake::Condition{field_in(lakes, table, field), {}}).digests;
    for (const std::string& value : values)
      std::ranges::move(lake::digests_of(request.salt, value), std::back_inserter(digests));
  }
  return request;
}

void EraseCommand::make_requests(const Lakes& lakes) {
  if (!call_.has("csv")) copies_ = copies_of(call_.cluster(), lakes.topic(), tables_);
  tables_.insert(tables_.end(), copies_.names.begin(), copies_.names.end());
  for (const std::string& table : tables_) {
    const lake::Request& request = requests_.emplace_back(request_for(lakes, table));
    for (const std::string& name : lakes_to_await(lakes, table)) awaited_.push_back({request.id, table, name});
  }
}

Status EraseCommand::send_requests(Lakes& lakes) {
  TRY(call_.cluster().refresh());  // A topic may have got partitions while the question waited.
  for (lake::Request& request : requests_) {
    TRY(mark_events(call_.cluster(), request));
    if (!request.replaced) request.made = io::wall_now();
  }
  return lakes.topic().send(requests_);
}

std::string EraseCommand::question() const {
  std::vector<std::string> phrases;
  for (const auto& [field, values, origins] : conditions_) {
    const std::string value =
        values.size() == 1 ? '"' + values[0] + '"' : "one of " + plural(std::ssize(values), "value");
    phrases.push_back(call_.has("anywhere") ? fmt::format("that has the word {} anywhere", value)
                                            : fmt::format("whose {} is {}{}", field, value,
                                                          lake::is_path_field(field) ? " or lies below" : ""));
  }
  return fmt::format("This erases every event of {}{} {}. That cannot be undone.", joined(tables_), period_phrase(),
                     fmt::join(phrases, " and "));
}

// Whoever may write to the topic can forge a description, so it may name a folder to read but never where keys are
// sent.
Result<std::shared_ptr<bucket::Bucket>> EraseCommand::open_files(Lakes& lakes, const std::string& name) const {
  const auto settings = read_lake_settings(call_.text("worker-config", default_connect_settings));
  if (!settings && call_.has("worker-config")) return settings.error();
  const auto described = lakes.topic().lakes().find(name);
  std::string folder = described == lakes.topic().lakes().end() ? "" : described->second.url;
  const std::vector<lake::Settings> known = settings ? *settings : std::vector<lake::Settings>();
  for (const lake::Settings& own : known) {
    if (own.name == name) return open_store(own.store);
    if (own.store.url == folder) folder.clear();  // That lake is on another server, under the same path.
  }
  if (folder.starts_with('/'))
    if (auto store = open_store({folder}); store && (*store)->list("erasures/")) return store;
  return Error{Code::not_found,
               "its files cannot be read from here; run this with sudo on its server, or name its worker's settings "
               "with --worker-config"};
}

const lake::Request& EraseCommand::request_of(const Lakes::Awaited& table) const {
  return *std::ranges::find(requests_, table.id, &lake::Request::id);
}

Result<Matches> EraseCommand::show_matches(Lakes& lakes, const Lakes::Awaited& table, std::vector<std::string>& lines) {
  constexpr std::size_t examples_max = 5;
  const auto store = TAKE(open_files(lakes, table.lake));
  std::vector<std::string> named, loose;
  auto matches = search_table(*store, request_of(table),
                              [&](const auto& columns, const auto& rows, std::size_t row, lake::Eraser::Match match) {
                                std::vector<std::string>& examples =
                                    match == lake::Eraser::Match::named ? named : loose;
                                if (&examples == &named) erasing::add_letter_of(columns, rows, row, letters_);
                                if (examples.size() < examples_max)
                                  examples.push_back("  " + row_text(columns, rows, row));
                                return Status(Ok{});
                              });
  if (!matches) return matches;
  lines.push_back(fmt::format("The lake {} would erase {} of {}{}{}", table.lake, plural(matches->named, "row"),
                              table.table, period_phrase(), named.empty() ? "." : ", such as:"));
  lines.insert(lines.end(), named.begin(), named.end());
  for (const auto& [column, rows] : matches->loose_by_column)
    lines.push_back(fmt::format("The value would stay in {} of {}; --anywhere erases those too.",
                                column == lake::column_names ? "a field's name" : "the column " + column,
                                plural(rows, "row")));
  lines.insert(lines.end(), loose.begin(), loose.end());
  return matches;
}

std::vector<std::string> EraseCommand::preview_lakes(Lakes& lakes) {
  std::vector<std::string> lines;
  for (const Lakes::Awaited& table : awaited_) {
    const auto matches = show_matches(lakes, table, lines);
    if (!lake_fields_.contains(table.table) || !matches)
      lake_fields_[table.table] = matches ? std::optional(matches->fields) : std::nullopt;
    if (matches) {
      previewed_.named += matches->named;
      previewed_.loose += matches->loose;
      previewed_.hashes.insert(matches->hashes.begin(), matches->hashes.end());
      continue;
    }
    lines.push_back(fmt::format("The rows of {} in the lake {} were not counted: {}.", table.table, table.lake,
                                matches.error().what));
    if (call_.has("dry-run")) call_.exit_code = 1;
  }
  return lines;
}

// Every lake has the same events, so the first that can be read serves.
Status EraseCommand::list_rows(Lakes& lakes) const {
  if (awaited_.empty())
    return Error{Code::not_found,
                 fmt::format("no lake keeps the topic {0}; `edgelog consume {0} --csv` lists its events", tables_[0])};
  auto store = open_files(lakes, awaited_[0].lake);
  for (std::size_t i = 1; !store && i < awaited_.size(); ++i) store = open_files(lakes, awaited_[i].lake);
  if (!store) return Error{Code::io, fmt::format("the lake {}: {}", awaited_.back().lake, store.error().what)};
  csv::Writer out;
  bool has_header = false;
  const auto matches = search_table(
      **store, requests_[0], [&](const auto& columns, const auto& rows, std::size_t row, lake::Eraser::Match match) {
        if (match != lake::Eraser::Match::named) return Status(Ok{});
        const bool is_first = !std::exchange(has_header, true);
        if (is_first) write_column_names(columns, out);
        write_cells(columns, rows, row, out);
        std::string lines = (is_first ? csv::byte_order_mark : "") + out.take();
        lines.pop_back();  // print_line() adds the line feed again.
        print_line(lines);
        return Status(Ok{});
      });
  if (!matches) return matches.error();
  TRY(flush_output());
  tell(fmt::format("{} of {} in {}. --anywhere would add {}.", plural(matches->named, "row"), tables_[0],
                   (*store)->url(), plural(matches->loose, "row")));
  return Ok{};
}

Status EraseCommand::print_lines(const std::vector<std::string>& lines,
                                 std::initializer_list<std::pair<const char*, std::int64_t>> figures) const {
  if (call_.has("json")) return call_.done(fmt::format("{}", fmt::join(lines, "\n")), figures);
  for (const std::string& line : lines) print_line(printable(line));
  return Ok{};
}

}  // namespace edgelog::ops::cli
