#include "erase/sink/sink_tables.h"

#include <fmt/core.h>

#include <algorithm>

#include "connect/port/table_notes.h"

namespace edgelog::connect {
namespace {

// A row of edgelog_offsets, of any sink.
struct OffsetRow {
  std::string sink, topic, last_record;
  std::optional<WrittenTable> note;
};

void take_names(const WrittenTable& note, TableRules& rules) {
  rules.key = note.key;
  rules.at = note.at;
  rules.misfits = note.misfits;
}

class TableFinder {
 public:
  TableFinder(TableStore& store, const TableQuestion& question)
      : rows_(*store.stored_rows()), rules_(store.rules()), question_(question) {}

  Result<SinkTables> run();

 private:
  Status read_offsets();
  bool is_same(const std::string& a, const std::string& b) const {
    return folded(a, rules_.ignores_case) == folded(b, rules_.ignores_case);
  }
  bool is_about(const OffsetRow& row, const std::string& table) const {
    return row.note ? is_same(row.note->name, table) : row.last_record.contains(table_word(table, rules_));
  }
  bool reads_topic() const { return std::ranges::contains(question_.present_topics, question_.topic); }
  bool has_written(const std::string& table) const;
  void add_name(const std::string& table);
  Status add_marked(const std::string& qualified);
  void add_vanished(const std::string& table);
  Status add_table(const std::string& table);
  SearchedTable with_notes(const std::string& name, Description description) const;

  StoredRows& rows_;
  const TableRules& rules_;
  const TableQuestion& question_;
  std::vector<OffsetRow> offsets_;
  std::vector<std::string> names_;
  SinkTables found_;
};

// A table of offsets that lacks the column last_record has no notes either.
Status TableFinder::read_offsets() {
  const StoredRows::Visit visit = [this](std::string_view, StoredRows::Cells cells) -> Status {
    const std::string_view topic = cells[1].value_or(""), last_record = cells[2].value_or("");
    auto note = written_table_in(topic, last_record);
    if (note || !topic.contains('/'))
      offsets_.push_back(
          {std::string(cells[0].value_or("")), std::string(topic), std::string(last_record), std::move(note)});
    return Ok{};
  };
  const Status read = rows_.scan("edgelog_offsets", {{"connector"}, {"topic"}, {"last_record"}}, visit);
  return read || read.error().code == Code::invalid ? Status(Ok{}) : read;
}

// Version 0.10 left only the hash of the last table's name.
bool TableFinder::has_written(const std::string& table) const {
  return std::ranges::any_of(offsets_, [&](const OffsetRow& row) {
    return row.sink == question_.sink && is_about(row, table) &&
           (row.note ? row.note->topics.contains(question_.topic) : row.topic == question_.topic);
  });
}

void TableFinder::add_name(const std::string& table) {
  if (std::ranges::none_of(names_, [&](const std::string& known) { return is_same(known, table); }))
    names_.push_back(table);
}

// A table that no note names was renamed, or left before sinks made notes.
Status TableFinder::add_marked(const std::string& qualified) {
  bool is_known = false;
  for (const std::string& name : {qualified, qualified.substr(qualified.find('.') + 1)}) {
    if (has_written(name)) add_name(name);
    is_known = is_known || (reads_topic() && is_same(name, question_.present_table)) ||
               std::ranges::any_of(offsets_, [&](const OffsetRow& row) { return is_about(row, name); });
  }
  if (is_known) return Ok{};
  auto description = TAKE(rows_.describe(qualified));
  SearchedTable& stray = found_.strays.emplace_back(qualified, std::move(description), rules_);
  for (const OffsetRow& row : offsets_)  // It may be from before a change of the settings.
    if (row.note && std::ranges::contains(stray.description.columns, row.note->key, &Column::name) &&
        std::ranges::contains(stray.description.columns, row.note->at, &Column::name))
      take_names(*row.note, stray.rules);
  return Ok{};
}

void TableFinder::add_vanished(const std::string& table) {
  found_.copies.push_back(
      {fmt::format("The rows that the sink {} wrote to a table {} that has vanished", question_.sink, table),
       "if you have renamed or copied it, delete them there"});
}

SearchedTable TableFinder::with_notes(const std::string& name, Description description) const {
  SearchedTable table{name, std::move(description), rules_};
  const bool is_present = reads_topic() && name == question_.present_table;
  if (name == question_.present_table) table.other_topics.insert_range(question_.present_topics);
  for (const OffsetRow& row : offsets_) {
    if (!is_about(row, name)) continue;
    if (!row.note) {
      table.other_topics.insert(row.topic);
      continue;
    }
    WrittenTable note = *row.note;
    note.note_columns(table.description.columns);
    table.other_topics.merge(note.topics);
    table.vanished_columns.merge(note.vanished_columns);
    table.successors.merge(note.successors);
    if (!is_present && row.sink == question_.sink) take_names(note, table.rules);
  }
  table.other_topics.erase(question_.topic);
  return table;
}

Status TableFinder::add_table(const std::string& table) {
  const auto tells_of_vanishing = [&](const OffsetRow& row) {
    return row.note && is_about(row, table) && row.note->vanished_topics.contains(question_.topic);
  };
  const bool exists = TAKE(rows_.has_table(table));
  if (std::ranges::any_of(offsets_, tells_of_vanishing) || (!exists && has_written(table))) add_vanished(table);
  const bool is_present = reads_topic() && table == question_.present_table;
  if (!exists || (!is_present && !has_written(table))) return Ok{};
  auto description = TAKE(rows_.describe(table));
  if (description.own) {
    const auto copies = TAKE(rows_.copies_of(table));
    found_.copies.append_range(copies);
    found_.searched.push_back(with_notes(table, std::move(description)));
  } else if (is_present) {
    found_.is_present_owners = true;
  } else {
    found_.copies.push_back({fmt::format("What the sink {} once copied of {}", question_.sink, question_.topic),
                             fmt::format("delete the rows in table {}, which the sink has not created", table)});
  }
  return Ok{};
}

Result<SinkTables> TableFinder::run() {
  TRY(read_offsets());
  names_ = {question_.present_table};
  for (const OffsetRow& row : offsets_)
    if (row.note && row.sink == question_.sink) add_name(row.note->name);
  const auto marked = TAKE(rows_.marked_tables());
  for (const std::string& table : marked) TRY(add_marked(table));
  for (const std::string& table : names_) TRY(add_table(table));
  return std::move(found_);
}

}  // namespace

Result<SinkTables> find_tables(TableStore& store, const TableQuestion& question) {
  TRY(store.connect());
  return TableFinder(store, question).run();
}

Result<std::set<std::string>> written_topics(TableStore& store) {
  TRY(store.connect());
  const auto offsets = TAKE(store.offsets());
  std::set<std::string> topics;
  for (const auto& [place, stored] : offsets) {
    if (const auto note = written_table_in(place.topic, stored.last_record)) topics.insert_range(note->topics);
    if (!place.topic.contains('/')) topics.insert(place.topic);
  }
  return topics;
}

}  // namespace edgelog::connect
