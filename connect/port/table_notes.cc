#include "connect/port/table_notes.h"

namespace edgelog::connect {
namespace {

Status store_note(TableStore& store, const Place& place, Stored& stored, const WrittenTable& note) {
  std::string text = encode(note);
  if (text == stored.last_record) return Ok{};
  TRY(store.begin_at(place, stored.next));
  const Outcome outcome = store.write({"", {}, "", {}, {}, {{place, stored.next, stored.next, text}}});
  if (outcome.write_status != WriteStatus::written) return Error{Code::io, outcome.reason};
  stored.last_record = std::move(text);
  return Ok{};
}

}  // namespace

Result<Description> describe_and_note(TableStore& store, const std::string& table, NewTable shape,
                                      const std::vector<std::string>& topics) {
  StoredRows* const rows = store.stored_rows();
  if (rows == nullptr) return store.describe(table, shape);
  const TableRules& rules = store.rules();
  const Place place{note_topic_of(table, rules), note_partition};
  auto known = TAKE(store.offsets());
  Stored& stored = known[place];
  WrittenTable note = written_table_in(place.topic, stored.last_record).value_or(WrittenTable{table});
  if (!note.topics.empty()) {
    const bool exists = TAKE(rows->has_table(table));
    if (!exists) note.note_absence();
    TRY(store_note(store, place, stored, note));
  }
  auto description = TAKE(store.describe(table, shape));
  note.topics.insert(topics.begin(), topics.end());
  note.key = rules.key;
  note.at = rules.at;
  note.misfits = rules.misfits;
  if (description.own) note.note_columns(description.columns);
  TRY(store_note(store, place, stored, note));
  return description;
}

}  // namespace edgelog::connect
