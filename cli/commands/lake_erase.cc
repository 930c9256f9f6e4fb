// edgelog lake erase, and what `edgelog erase` shares with it.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

#include "cli/commands/commands.h"
#include "cli/commands/erase_command.h"
#include "cli/erase/rights.h"
#include "common/config/quantity.h"
#include "common/io/files.h"
#include "common/sasl/scram.h"
#include "common/text/iso8601.h"
#include "common/text/lines.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "common/uplink/commands.h"
#include "lake/requests/followed_field.h"
#include "lake/requests/versions.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops::cli {
namespace {

std::string loose_sentence(const std::string& column, std::int64_t rows, bool is_done) {
  return fmt::format("The value {} in {} of {}; --anywhere erases those too.", is_done ? "is still" : "would stay",
                     column == lake::column_names ? "a field's name" : "the column " + column, plural(rows, "row"));
}

// The file may be a list of people, so no message quotes it.
Result<std::vector<std::string>> values_in_file(const std::string& path) {
  constexpr std::size_t values_max = 1000;
  const auto bytes = TAKE(io::read_file(path));
  const auto lines = TAKE(text::read_whole(bytes, path));
  std::set<std::string> values;
  for (std::string_view rest = lines; !rest.empty();)
    if (const std::string_view value = text::trim(text::take_until(rest, '\n')); !value.empty()) values.emplace(value);
  if (values.empty() || values.size() > values_max)
    return Error{
        Code::invalid,
        fmt::format("--values-file: expected 1 to 1,000 values, one in each line, but {} has {}", path, values.size())};
  return std::vector(values.begin(), values.end());
}

std::string sentence_on_copy(const std::string& url) {
  if (url.find("/.replaced-") != std::string::npos)
    return fmt::format("A table that was set aside may still have the rows, so delete it: {}", url);
  return fmt::format("The copy in {} has the rows until its backup or `edgelog lake copy` runs again.", url);
}

}  // namespace

Status EraseCommand::read_values() {
  if (call_.has("field") != call_.has("values-file") || (call_.has("field") && call_.text("field").empty()))
    return Error{Code::invalid,
                 "expected --field and --values-file together, such as --field card --values-file cards.txt"};
  if (!call_.has("values-file")) return Ok{};
  if (call_.text("field").find('=') != std::string::npos)
    return Error{Code::invalid, "--field: expected a field's name without =, since the file has the values"};
  auto values = TAKE(values_in_file(call_.text("values-file")));
  conditions_.push_back({call_.text("field"), std::move(values)});
  return Ok{};
}

Status EraseCommand::read_flags() {
  constexpr std::size_t conditions_max = 16;
  const Error expected{Code::invalid, "expected --where FIELD=VALUE, such as --where badge=4711, up to 16 times"};
  for (const std::string& where : call_.texts("where")) {
    const std::size_t equals = where.find('=');
    if (equals == 0 || equals == std::string::npos || equals + 1 == where.size()) return expected;
    const std::string& field =
        conditions_.emplace_back(Where{where.substr(0, equals), {where.substr(equals + 1)}}).field;
    if (!text::is_utf8(where) || text::trim(field) != field)
      return Error{Code::invalid, "--where: expected UTF-8 text, and no space around the field's name"};
  }
  TRY(read_values());
  if (conditions_.empty() || conditions_.size() > conditions_max) return expected;
  for (const std::string& word : call_.words)
    for (const std::string& table : text::split(word, ','))
      if (std::ranges::find(tables_, table) == tables_.end()) tables_.push_back(table);
  if (tables_.empty()) return Error{Code::invalid, "expected the name of a table"};
  if (call_.has("csv") && (!call_.has("dry-run") || call_.has("json") || tables_.size() > 1))
    return Error{Code::invalid, "--csv needs --dry-run and one table, and cannot be combined with --json"};
  const auto timeout = config::parse_duration(call_.text("wait", "10m"));
  if (!timeout) return Error{Code::invalid, "--wait: " + timeout.error().what};
  timeout_ = *timeout;
  return read_period();
}

Status EraseCommand::read_period() {
  std::int64_t from = at_start, to = at_end;
  TRY(call_.time("from", from));
  TRY(call_.time("to", to));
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

std::vector<std::string> EraseCommand::notes_on_other_topics(const Lakes& lakes) const {
  std::vector<std::string> sentences;
  for (const std::string& name : copies_.names)
    sentences.push_back(fmt::format("The request also covers {}, which is a copy of {}.", name,
                                    lakes.topic().copies().at(name).original));
  for (const std::string& name : copies_.replaced)
    sentences.push_back(
        fmt::format("An earlier topic {0} was a copy of {1}. If a table of {0} still has its rows, erase there too.",
                    name, lakes.topic().copies().at(name).original));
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
  for (const std::string& topic : topics_downstream(lakes.queries(), tables_))
    if (!lakes.with_table(topic).empty())
      sentences.push_back(
          fmt::format("The table {} has results that come from these events, and was not named. Erase there too if "
                      "they name the person.",
                      topic));
  return sentences;
}

// A copy, or a topic of `edgelog erase`, needs no table, since a lake that takes it up later obeys the request too.
Result<std::vector<std::string>> EraseCommand::lakes_to_await(const Lakes& lakes, const std::string& table) const {
  const std::vector<std::string> chosen = text::split(call_.text("lake"), ',');
  std::vector<std::string> names = lakes.with_table(table);
  if (std::ranges::count(copies_.names, table) > 0 || is_everywhere_) {
    if (call_.has("lake"))
      std::erase_if(names, [&](const auto& name) { return std::ranges::count(chosen, name) == 0; });
    return names;
  }
  if (call_.has("lake")) names = chosen;
  const auto is_kept = [&lakes](const std::string& copy) { return !lakes.with_table(copy).empty(); };
  if (!names.empty() ||
      (!call_.has("csv") && std::ranges::any_of(copies_of(call_.cluster(), lakes.topic(), {table}).names, is_kept)))
    return names;
  return Error{Code::not_found, fmt::format("no lake keeps the topic {}, by what the lakes and their consumer groups "
                                            "say. If one has been stopped for long, name it with --lake",
                                            table)};
}

lake::Request EraseCommand::request_for(const Lakes& lakes, const std::string& table) const {
  lake::Request request{
      text::hex(sasl::random_bytes(8)), table, text::hex(sasl::random_bytes(16)), {}, call_.has("anywhere")};
  request.version = is_everywhere_ ? lake::everywhere_version : lake::late_version;
  request.from = from_;
  request.to = to_;
  request.results = span_of_results(lakes.queries(), table);
  if (request.results && !to_ && is_carried(lakes, table)) request.results->back_ms = lake::span_ms_max;
  for (const auto& [id, earlier] : lakes.topic().requests())
    if (earlier.topic == table) request.salt = earlier.salt;
  for (const auto& [field, values] : conditions_) {
    std::vector<lake::Digest>& digests =
        request.conditions.emplace_back(lake::Condition{field_in(lakes, table, field), {}}).digests;
    for (const std::string& value : values)
      std::ranges::move(lake::digests_of(request.salt, value), std::back_inserter(digests));
  }
  return request;
}

Status EraseCommand::make_requests(Lakes& lakes) {
  if (!call_.has("csv")) copies_ = copies_of(call_.cluster(), lakes.topic(), tables_);
  tables_.insert(tables_.end(), copies_.names.begin(), copies_.names.end());
  for (const std::string& table : tables_) {
    const lake::Request& request = requests_.emplace_back(request_for(lakes, table));
    const auto names = TAKE(lakes_to_await(lakes, table));
    for (const std::string& name : names) awaited_.push_back({request.id, table, name});
  }
  return Ok{};
}

Status EraseCommand::send_requests(Lakes& lakes) {
  TRY(call_.cluster().refresh());  // A topic may have got partitions while the question waited.
  for (lake::Request& request : requests_) {
    TRY(mark_events(call_.cluster(), request));
    request.made = io::wall_now();
  }
  return lakes.topic().send(requests_);
}

std::string EraseCommand::question(std::string_view noun) const {
  std::vector<std::string> phrases;
  for (const auto& [field, values] : conditions_) {
    const std::string value =
        values.size() == 1 ? '"' + values[0] + '"' : "one of " + plural(std::ssize(values), "value");
    phrases.push_back(call_.has("anywhere") ? fmt::format("that has the word {} anywhere", value)
                                            : fmt::format("whose {} is {}", field, value));
  }
  return fmt::format("This erases every {} of {}{} {}. That cannot be undone.", noun, joined(tables_), period_phrase(),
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

Result<Matches> EraseCommand::show_matches(Lakes& lakes, const Lakes::Awaited& table,
                                           std::vector<std::string>& lines) const {
  constexpr std::size_t examples_max = 5;
  const auto store = TAKE(open_files(lakes, table.lake));
  std::vector<std::string> named, loose;
  auto matches = search_table(*store, request_of(table),
                              [&](const auto& columns, const auto& rows, std::size_t row, lake::Eraser::Match match) {
                                std::vector<std::string>& examples =
                                    match == lake::Eraser::Match::named ? named : loose;
                                if (examples.size() < examples_max)
                                  examples.push_back("  " + row_text(columns, rows, row));
                                return Status(Ok{});
                              });
  if (!matches) return matches;
  lines.push_back(fmt::format("The lake {} would erase {} of {}{}{}", table.lake, plural(matches->named, "row"),
                              table.table, period_phrase(), named.empty() ? "." : ", such as:"));
  lines.insert(lines.end(), named.begin(), named.end());
  for (const auto& [column, rows] : matches->loose_by_column) lines.push_back(loose_sentence(column, rows, false));
  lines.insert(lines.end(), loose.begin(), loose.end());
  return matches;
}

std::vector<std::string> EraseCommand::preview(Lakes& lakes) {
  std::vector<std::string> lines;
  for (const Lakes::Awaited& table : awaited_) {
    const auto matches = show_matches(lakes, table, lines);
    if (!lake_fields_.contains(table.table) || !matches)
      lake_fields_[table.table] = matches ? std::optional(matches->fields) : std::nullopt;
    if (matches) {
      previewed_.named += matches->named;
      previewed_.loose += matches->loose;
      continue;
    }
    lines.push_back(fmt::format("The rows of {} in the lake {} were not counted: {}.", table.table, table.lake,
                                matches.error().what));
    if (call_.has("dry-run")) call_.exit_code = 1;
  }
  if (!is_everywhere_)
    lines.emplace_back("Events that still wait in the log are not counted, and would be left out too.");
  std::ranges::move(notes_on_other_topics(lakes), std::back_inserter(lines));
  return lines;
}

// Every lake has the same events, so the first that can be read serves.
Status EraseCommand::list_rows(Lakes& lakes) const {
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

std::vector<std::string> EraseCommand::other_tables(const Lakes& lakes) const {
  std::vector<std::string> sentences;
  std::set<std::string> others = lakes.tables();
  for (const std::string& table : tables_) {
    others.erase(table);
    for (const std::string& name : lakes.with_table(table))
      if (std::ranges::find(awaited_, name, &Lakes::Awaited::lake) == awaited_.end())
        sentences.push_back(
            fmt::format("The lake {} also has {}, and was not waited for; it obeys when it runs.", name, table));
  }
  if (!others.empty())
    sentences.push_back(fmt::format("The tables of other topics were not searched: {}.", fmt::join(others, ", ")));
  const auto names_site = [](const auto& condition) { return text::lower_case(condition.field) == "site"; };
  if (call_.has("anywhere") || std::ranges::any_of(conditions_, names_site))
    sentences.emplace_back(
        "The table edgelog.sites names each site and agent until `edgelog agent forget` removes the agent, and "
        "edgelog.gaps those that lost events.");
  return sentences;
}

Status EraseCommand::report(Lakes& lakes) const {
  std::vector<std::string> sentences;
  std::set<std::string> copies;
  std::int64_t rows = 0, elsewhere = 0, in_log_until_ms = 0;
  for (const auto& [id, table, name] : awaited_) {
    const lake::Reply& reply = *lakes.topic().reply(id, name);
    rows += reply.rows;
    sentences.push_back(fmt::format("Erased {} of {} from the lake {}.", plural(reply.rows, "row"), table, name));
    for (const auto& [column, count] : reply.elsewhere) {
      elsewhere += count;
      sentences.push_back(loose_sentence(column, count, true));
    }
    copies.insert(reply.copies.begin(), reply.copies.end());
  }
  if (from_ || to_) sentences.push_back(fmt::format("The request covers only what happened{}.", period_phrase()));
  std::ranges::move(notes_on_other_topics(lakes), std::back_inserter(sentences));
  std::ranges::move(other_tables(lakes), std::back_inserter(sentences));
  std::ranges::transform(copies, std::back_inserter(sentences), sentence_on_copy);
  for (const std::string& table : tables_) {
    const LogRemains log = remains_in_log(call_.cluster(), table);
    sentences.push_back(log.sentence);
    in_log_until_ms =
        log.until_ms == unknown || in_log_until_ms == unknown ? unknown : std::max(in_log_until_ms, log.until_ms);
  }
  std::ranges::move(lakes.other_copies(tables_), std::back_inserter(sentences));
  if (call_.cluster().topic(uplink::outcomes_topic))
    sentences.push_back(fmt::format("Commands to devices stay in {}, with their values, for the retention there.",
                                    uplink::outcomes_topic));
  sentences.emplace_back(
      "A site's agent.db may hold delivered events until new ones overwrite them. Its folder agent.copies keeps them "
      "for `keep_delivered`, by default until the site has been online for three days.");
  sentences.emplace_back(
      "Backup files and exports keep their copies. Events that happen from now on are kept. Earlier ones that a site "
      "delivers later, or that are imported, are erased too.");
  return print_lines(sentences, " ", {{"rows", rows}, {"elsewhere", elsewhere}, {"in_log_until_ms", in_log_until_ms}});
}

Status EraseCommand::print_lines(const std::vector<std::string>& lines, std::string_view separator,
                                 std::initializer_list<std::pair<const char*, std::int64_t>> figures) const {
  if (call_.has("json")) return call_.done(fmt::format("{}", fmt::join(lines, separator)), figures);
  for (const std::string& line : lines) print_line(printable(line));
  return Ok{};
}

Status EraseCommand::print_dry_run(Lakes& lakes) {
  const auto lines = preview(lakes);
  TRY(print_lines(lines, "\n", {{"rows", previewed_.named}, {"elsewhere", previewed_.loose}}));
  return lakes.check_complete();
}

// A login that may only erase from the lakes leaves the rest to `edgelog watch` and the next backup.
Status EraseCommand::send_and_await(Lakes& lakes) {
  Cluster& cluster = call_.cluster();
  const auto warn = [](std::string_view what, const Status& step) {
    if (!step) tell(printable(fmt::format("edgelog: warning: {}: {}", what, step.error().what)));
  };
  const std::string_view shown = "readers may still show these events", counted = "queries may still count these rows";
  warn(shown, erasing::prepare_logins(cluster));
  warn(counted, erasing::list_lake_periods(cluster, lakes, requests_));
  TRY(send_requests(lakes));
  if (const auto stored = store_beside_backups(); !stored && stored.error().code != Code::not_found)
    warn("the request is not stored beside the backups", stored.error());
  warn(shown, hide_events());
  TRY(lakes.await(awaited_, timeout_));
  warn(counted, erasing::release_lake_periods(cluster, lakes));
  return Ok{};
}

Status EraseCommand::erase_in_lakes() {
  TRY(read_flags());
  TRY(call_.connect());
  Lakes lakes(call_.cluster());
  TRY(lakes.find(timeout_));
  TRY(make_requests(lakes));
  if (call_.has("csv")) return list_rows(lakes);
  if (call_.has("dry-run")) return print_dry_run(lakes);
  for (const std::string& line : call_.has("yes") ? std::vector<std::string>() : preview(lakes)) tell(printable(line));
  TRY(call_.confirmed(question("row")));
  TRY(send_and_await(lakes));
  TRY(report(lakes));
  return lakes.check_complete();
}

Status lake_erase(Call& call) { return EraseCommand(call).erase_in_lakes(); }

}  // namespace edgelog::ops::cli
