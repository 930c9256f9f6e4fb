#include "erase/run/lakes.h"

#include <fmt/format.h>

#include "cli/lake/files.h"
#include "erase/run/remains.h"
#include "erase/run/requests.h"
#include "ops/adapters/terminal.h"
#include "ops/model/format.h"

namespace edgelog::ops::erasing {
namespace {

using LakeTable = cli::Lakes::Awaited;

// Their number, and where they have the value.
std::pair<std::int64_t, std::string> loose_rows_in(const lake::Reply& reply) {
  std::int64_t sum = 0;
  std::vector<std::string> parts;
  for (const auto& [column, rows] : reply.elsewhere) {
    sum += rows;
    parts.push_back(
        fmt::format("{} in {}", count_text(rows), column == lake::column_names ? "a field's name" : column));
  }
  return {sum, joined(parts)};
}

Remainder remainder_in_lake_copy(const std::string& url) {
  if (url.find("/.replaced-") != std::string::npos)
    return {"The table that was set aside in " + url, Remainder::End::by_step, "delete that folder"};
  return {"The lake's copy in " + url, Remainder::End::by_step, "let its backup or `edgelog lake copy` run again"};
}

class LakeStore final : public Store {
 public:
  explicit LakeStore(Act& act) : act_(act), lakes_(act.lakes) {
    for (const lake::Request& request : act.requests)
      for (const std::string& name : lakes_to_await(request.topic))
        tables_.push_back({request.id, request.topic, name});
  }

  Status preview(Preview& preview) override;
  Status obey(Outcome& /*outcome*/) override { return lakes_.await(tables_, act_.timeout); }
  void add_remains(Outcome& outcome) override;
  Status list_rows() const;

 private:
  std::vector<std::string> lakes_to_await(const std::string& topic) const;
  Result<std::shared_ptr<bucket::Bucket>> open_files(const std::string& name) const;
  const lake::Request& request_of(const LakeTable& table) const {
    return *std::ranges::find(act_.requests, table.id, &lake::Request::id);
  }
  Status preview_table(const LakeTable& table, Preview& preview);
  void check_table(const LakeTable& table, Outcome& outcome) const;

  Act& act_;
  cli::Lakes& lakes_;
  std::vector<LakeTable> tables_;
};

// A topic needs no table, since a lake that takes it up later obeys the request too. A lake that has been stopped for
// long is not known at all, and may have any table.
std::vector<std::string> LakeStore::lakes_to_await(const std::string& topic) const {
  std::vector<std::string> known = lakes_.with_table(topic);
  if (!act_.chosen_lakes) return known;
  std::vector<std::string> chosen = *act_.chosen_lakes;
  std::erase_if(chosen, [&](const std::string& name) {
    return !std::ranges::contains(known, name) &&
           (!std::ranges::contains(act_.named, topic) || lakes_.topic().lakes().contains(name));
  });
  return chosen;
}

// Whoever may write to the topic can forge a description, so it may name a folder to read but never where keys are
// sent.
Result<std::shared_ptr<bucket::Bucket>> LakeStore::open_files(const std::string& name) const {
  const auto settings = cli::read_lake_settings(act_.worker_config.value_or(cli::default_connect_settings));
  if (!settings && act_.worker_config) return settings.error();
  const auto described = lakes_.topic().lakes().find(name);
  std::string folder = described == lakes_.topic().lakes().end() ? "" : described->second.url;
  const std::vector<lake::Settings> known = settings ? *settings : std::vector<lake::Settings>();
  for (const lake::Settings& own : known) {
    if (own.name == name) return cli::open_store(own.store);
    if (own.store.url == folder) folder.clear();  // That lake is on another server, under the same path.
  }
  if (folder.starts_with('/'))
    if (auto store = cli::open_store({folder}); store && (*store)->list("erasures/")) return store;
  return Error{Code::not_found,
               "its files cannot be read from here; run this with sudo on its server, or name its worker's settings "
               "with --worker-config"};
}

Status LakeStore::preview_table(const LakeTable& table, Preview& preview) {
  constexpr std::size_t examples_max = 5;
  const auto store = TAKE(open_files(table.lake));
  std::vector<std::string> named, loose;
  const auto take = [&](const auto& columns, const auto& rows, std::size_t row, lake::Eraser::Match match) {
    std::vector<std::string>& examples = match == lake::Eraser::Match::named ? named : loose;
    if (&examples == &named) add_letter_of(columns, rows, row, act_.letters);
    if (examples.size() < examples_max) examples.push_back("  " + cli::row_text(columns, rows, row));
    return Status(Ok{});
  };
  const auto matches = TAKE(cli::search_table(*store, {request_of(table), {.all_rows = true}}, take));
  preview.rows += matches.named;
  preview.loose_rows += matches.loose;
  preview.hashes.insert_range(matches.hashes);
  preview.fields[table.table].insert_range(matches.fields);
  preview.lines.push_back(fmt::format("The lake {} would erase {} of {}{}{}", table.lake, plural(matches.named, "row"),
                                      table.table, period_phrase(act_), named.empty() ? "." : ", such as:"));
  preview.lines.append_range(named);
  for (const auto& [column, rows] : matches.loose_by_column)
    preview.lines.push_back(fmt::format("The value would stay in {} of {}; --anywhere erases those too.",
                                        column == lake::column_names ? "a field's name" : "the column " + column,
                                        plural(rows, "row")));
  preview.lines.append_range(loose);
  return Ok{};
}

Status LakeStore::preview(Preview& preview) {
  for (const LakeTable& table : tables_) {
    const Status read = preview_table(table, preview);
    if (read) continue;
    preview.lines.push_back(
        fmt::format("The rows of {} in the lake {} were not counted: {}.", table.table, table.lake, read.error().what));
    preview.may_match.insert(table.table);
    preview.has_unread_store = true;
  }
  return Ok{};
}

// Where the files can be read, the lake's word is not enough.
void LakeStore::check_table(const LakeTable& table, Outcome& outcome) const {
  const lake::Reply* const reply = lakes_.topic().reply(table.id, table.lake);
  if (reply == nullptr) return;
  const lake::Request& request = request_of(table);
  const lake::Reach covered{.all_rows = act_.is_undo(), .arrived_by = request.made};
  std::int64_t left = 0;
  const auto count_left = [&](const auto&, const lake::Rows& rows, std::size_t row, lake::Eraser::Match match) {
    left += match == lake::Eraser::Match::named && covered.has(rows, row) ? 1 : 0;
    return Status(Ok{});
  };
  const auto store = open_files(table.lake);
  const bool is_checked = store && cli::search_table(**store, {request, covered}, count_left);
  outcome.rows += reply->rows;
  (reply->rows > 0 ? outcome.done : outcome.checked)
      .push_back(fmt::format("Erased {} of {} from the lake {}{}.", plural(reply->rows, "row"), table.table, table.lake,
                             is_checked ? "" : ", by its own count; its files could not be searched from here"));
  if (left > 0)
    outcome.failures.push_back(
        fmt::format("the lake {} still has {} of {}", table.lake, plural(left, "row"), table.table));
  if (const auto [loose, columns] = loose_rows_in(*reply); loose > 0 && act_.is_erasure()) {
    outcome.loose_rows += loose;
    outcome.add_step(fmt::format("{} of {} in the lake {} with the value in another field ({})", plural(loose, "row"),
                                 table.table, table.lake, columns),
                     step_for_loose_matches(act_, table.table));
  }
  for (const std::string& url : reply->copies) outcome.remainders.push_back(remainder_in_lake_copy(url));
}

void LakeStore::add_remains(Outcome& outcome) {
  for (const LakeTable& table : tables_) check_table(table, outcome);
  if (!act_.is_erasure()) return;
  for (const std::string& topic : unnamed_letter_topics(act_))
    for (const std::string& name : lakes_.with_table(topic))
      outcome.add_step(fmt::format("Any such dead letters in the table {} of the lake {}", topic, name),
                       step_for_loose_matches(act_, topic));
  for (const std::string& topic : act_.topics)
    for (const std::string& name : lakes_.with_table(topic))
      if (!std::ranges::contains(tables_, name, &LakeTable::lake))
        outcome.add_step(fmt::format("The rows of {} in the lake {}, which --lake has left out", topic, name),
                         "start it, and it obeys, or else delete its files");
}

// Every lake has the same events, so the first that can be read serves.
Status LakeStore::list_rows() const {
  const lake::Request& request = act_.requests.front();
  if (tables_.empty())
    return Error{
        Code::not_found,
        fmt::format("no lake keeps the topic {0}; `edgelog consume {0} --csv` lists its events", request.topic)};
  auto store = open_files(tables_[0].lake);
  for (std::size_t i = 1; !store && i < tables_.size(); ++i) store = open_files(tables_[i].lake);
  if (!store) return Error{Code::io, fmt::format("the lake {}: {}", tables_.back().lake, store.error().what)};
  csv::Writer out;
  bool has_header = false;
  const auto print = [&](const auto& columns, const auto& rows, std::size_t row, lake::Eraser::Match match) {
    if (match != lake::Eraser::Match::named) return Status(Ok{});
    const bool is_first = !std::exchange(has_header, true);
    if (is_first) cli::write_column_names(columns, out);
    cli::write_cells(columns, rows, row, out);
    std::string lines = (is_first ? csv::byte_order_mark : "") + out.take();
    lines.pop_back();  // print_line() adds the line feed again.
    print_line(lines);
    return Status(Ok{});
  };
  const auto matches = TAKE(cli::search_table(**store, {request, {.all_rows = true}}, print));
  TRY(flush_output());
  tell(fmt::format("{} of {} in {}. --anywhere would add {}.", plural(matches.named, "row"), request.topic,
                   (*store)->url(), plural(matches.loose, "row")));
  return Ok{};
}

}  // namespace

std::unique_ptr<Store> store_of_lakes(Act& act) { return std::make_unique<LakeStore>(act); }

Status list_lake_rows(Act& act) { return LakeStore(act).list_rows(); }

}  // namespace edgelog::ops::erasing
