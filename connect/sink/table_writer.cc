#include "connect/sink/table_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/text/numbers.h"
#include "connect/core/event_columns.h"
#include "connect/core/violation.h"
#include "connect/port/table_notes.h"
#include "connect/sink/older_readings.h"

namespace edgelog::connect {
namespace {

constexpr std::size_t refusals_in_a_row = 20, probes_max = 32;

std::string accepting_mark(const Description& table) { return fmt::format(" {:x}", fnv1a(table.version)); }

Blame blame_for(const Refused& refused) {
  if (refused.by_type) return Blame::either;
  return refused.misfit ? Blame::likely_record : Blame::record;
}

}  // namespace

std::string signature_of(const Record& record) {
  const auto seed = static_cast<std::uint64_t>(record.at_ms);
  return fmt::format("{}:{:x}", record.offset, fnv1a(record.value.value_or(""), fnv1a(record.key.value_or(""), seed)));
}

std::string epoch_word(std::int64_t epoch) { return epoch < 0 ? "" : fmt::format(" @{}", epoch); }

std::int64_t epoch_in(const std::string& last_record) {
  const std::size_t at = last_record.find(" @");
  return at == std::string::npos ? -1 : text::number_in<std::int64_t>(last_record.substr(at + 2), -1);
}

std::string lost_reads_word(const refill::LostReads& lost) {
  const std::string word = lost.text();
  return word.empty() ? "" : " ~" + word;
}

refill::LostReads lost_reads_in(const std::string& last_record) {
  const std::size_t at = last_record.find(" ~");
  if (at == std::string::npos) return {};
  const std::string_view rest = std::string_view(last_record).substr(at + 2);
  return refill::LostReads(rest.substr(0, rest.find(' ')));
}

TableWriter::TableWriter(const SinkSettings& settings, const LogReader& reader, DeadLetters& dead_letters,
                         TableStore& store, Report& report, Positions& stored, std::function<bool()> going_on)
    : settings_(settings),
      reader_(reader),
      dead_letters_(dead_letters),
      store_(store),
      report_(report),
      stored_(stored),
      going_on_(std::move(going_on)),
      batch_(reader, settings.latest, settings.unwrap) {}

Status TableWriter::write(const std::vector<Record>& records, RecordSet erased) {
  erased_ = std::move(erased);
  Table* last = nullptr;
  for (const Record& record : records) {
    const std::string& name = settings_.table.empty() ? reader_.place(record.place).topic : settings_.table;
    if (last == nullptr || last->name != name) last = &tables_.try_emplace(name, Table{name}).first->second;
    last->records.push_back(&record);
  }
  Status status = Ok{};
  for (auto& [name, table] : tables_) {
    const Records all = table.records;
    for (std::size_t at = 0; at < all.size() && status; at += settings_.batch_records) {
      const Records part = all.subspan(at, std::min(settings_.batch_records, all.size() - at));
      const std::uint64_t dead = report_.dead_letters.value();
      if (!write_in_slices(table, part)) status = write_part(table, part);
      table.clean = status && dead == report_.dead_letters.value();
    }
    if (status) note_history(table);
    table.records.clear();
    if (!status) table.known = false;
  }
  return status;
}

bool TableWriter::take_repeat(const Record& record) {
  const auto lost = lost_reads_.find(reader_.place(record.place));
  if (lost == lost_reads_.end() || lost->second.empty() || !record.owner) return false;
  return lost->second.take_repeat(refill::as_read(record),
                                  [&](const char* name) { return reader_.header(record, name); });
}

void TableWriter::warn(std::string notice) {
  if (!notice_.empty()) return;
  notice_ = std::move(notice);
  LOG(warning, "{}: {}", settings_.name, notice_);
}

// The fast path: the database stores one slice while the next is parsed. Anything unusual is left to write_part().
bool TableWriter::write_in_slices(Table& table, Records records) {
  constexpr std::size_t slice_records = 1'000;  // their rows fit into a socket's buffer
  if (!store_.takes_slices() || !table.clean || !dead_.empty() || records.size() <= slice_records || !going_on_())
    return false;
  if (!erased_.empty() || follows_corrections(table) || would_append_results(table, records)) return false;
  const Description& description = table.description;
  const TableRules rules = rules_for(table);
  Records left = records;
  Sheet sheet;
  const auto next_slice = [&] {
    if (left.empty()) return Slice::end;
    const Records slice = left.first(std::min(slice_records, left.size()));
    left = left.subspan(slice.size());
    batch_.read(slice, description.columns, rules);
    const std::uint64_t misfits = sheet.misfits;
    sheet = lay_out(batch_.rows(), description.columns, rules, false);
    sheet.misfits += misfits;
    return sheet.rows.size() == slice.size() && (sheet.crowded.empty() || !notice_.empty()) ? Slice::more
                                                                                            : Slice::abandon;
  };
  if (next_slice() != Slice::more) return false;
  const auto moves = advances(table, records, accepting_mark(description));
  const Outcome outcome =
      store_.write({table.name, description.columns, description.version, sheet, {}, moves, false, next_slice});
  if (outcome.write_status != WriteStatus::written) return false;
  note_written(table, records, moves, sheet);
  return true;
}

Status TableWriter::write_part(Table& table, Records records) {
  bool blamed = false;
  for (int changes = 0; going_on_();) {
    const Outcome outcome = try_write(table, records, false);
    switch (outcome.write_status) {
      case WriteStatus::written: return Ok{};
      case WriteStatus::failed: return Error{Code::io, outcome.reason};
      case WriteStatus::fenced: return Error{Code::exists, outcome.reason};
      case WriteStatus::changed:
        table.known = blamed = false;
        if (++changes > 5) return Error{Code::io, outcome.reason};
        continue;
      case WriteStatus::rejected:
        if (records.size() == 1) {
          TRY(blamed ? refuse(*records.front(), outcome.reason) : blame(table, records, outcome));
          blamed = true;
          continue;  // a refused record is skipped now, and its offset stored
        }
        TRY(write_part(table, records.first(records.size() / 2)));
        return write_part(table, records.subspan(records.size() / 2));
    }
  }
  return Error{Code::closed, "stopping"};
}

// A constraint or trigger may refuse every record. Then the table is at fault, and no record is given up.
Status TableWriter::blame(Table& table, Records record, const Outcome& outcome) {
  const bool own_values =
      !batch_.rows().empty() && has_value_for_any(batch_.rows().front(), outcome.columns, store_.rules());
  if (outcome.blame == Blame::record || own_values || settings_.blame_records || replaying_ != nullptr ||
      has_letter(*record.front()))
    return refuse(*record.front(), outcome.reason);
  // A table that refuses a row which it once had has changed.
  if (outcome.blame == Blame::table || restoring_) return Error{Code::io, outcome.reason};
  const Records later =
      Records(table.records).subspan(static_cast<std::size_t>(record.data() - table.records.data()) + 1);
  if (table.credit > 0) {
    const auto broken = TAKE(refuses_accepted(table));
    if (broken) table.credit = 0;
  }
  if (table.credit == 0 && outcome.blame == Blame::likely_record && later.size() < 2 && table.doubts < 2) {
    ++table.doubts;
    return refuse(*record.front(), outcome.reason);
  }
  if (table.credit == 0) {
    const auto accepts = TAKE(accepts_any(table, later));
    if (!accepts)
      return Error{
          Code::invalid,
          fmt::format(
              "{}; table {} accepts none of the waiting records: repair it, or set if_all_refused = \"dead-letter\"",
              outcome.reason, table.name)};
    table.credit = later.size();
  }
  --table.credit;
  // The table may have been repaired since it rejected this record, so only a second rejection gives the record up.
  return Ok{};
}

void TableWriter::note_accepted(Table& table) const {
  using Text = std::optional<std::string>;
  if (const Record* record = batch_.sample())
    table.accepted = Sample{record->place, record->at_ms, Text(record->key), Text(record->value)};
}

// A table can break without being altered: a trigger reads another table, or the rows that a foreign key refers to are
// deleted. Then it also refuses a record that it took before, and not just as a duplicate.
Result<bool> TableWriter::refuses_accepted(Table& table) {
  if (!table.accepted) return false;
  const Sample sample = *table.accepted;
  const Record record{sample.place, -1, sample.at_ms, sample.key, sample.value};
  const Record* const pointer = &record;
  const Outcome outcome = try_write(table, {&pointer, 1}, true);
  if (outcome.write_status == WriteStatus::failed || outcome.write_status == WriteStatus::changed)
    return Error{Code::io, outcome.reason};
  return outcome.write_status == WriteStatus::rejected && outcome.blame == Blame::either;
}

// Tries the newest record, then a sample of the others.
Result<bool> TableWriter::accepts_any(Table& table, Records records) {
  const std::size_t step = records.size() / probes_max + 1, shift = searches_++ % step;
  for (std::size_t back = 0; back < records.size(); back += back == 0 ? shift + 1 : step) {
    const Outcome outcome = try_write(table, records.subspan(records.size() - 1 - back, 1), true);
    if (outcome.write_status == WriteStatus::written && !batch_.rows().empty()) {
      note_accepted(table);
      return true;
    }
    if (outcome.write_status == WriteStatus::changed) return Error{Code::io, outcome.reason};
  }
  return false;
}

Status TableWriter::refuse(const Record& record, const std::string& reason) {
  const Place& place = reader_.place(record.place);
  // The database refuses even the transaction without this record.
  if (dead_.contains({place, record.offset})) return Error{Code::io, reason};
  if (has_letter(record)) {
    dead_.insert({place, record.offset});
    return Ok{};
  }
  TRY(dead_letters_.add(record, place, "TASK_PUT", reason));
  dead_.insert({place, record.offset});
  report_.dead_letters.add();
  LOG(warning, "{}: {}-{} offset {}: {}; the record went to {}", settings_.name, place.topic, place.partition,
      record.offset, reason, dead_letter_topic);
  return going_on_() ? Status(Ok{}) : Error{Code::closed, "stopping"};
}

refill::LostReads TableWriter::reads_after(const Place& place, Records records) const {
  const auto before = lost_reads_.find(place);
  refill::LostReads reads = before == lost_reads_.end() ? refill::LostReads() : before->second;
  for (const Record* record : records)
    if (record->owner) reads.note_mark(reader_.header(*record, refill::result_mark_header));
  if (settings_.latest) return reads;  // A repeat adds no row there.
  for (const Record* record : records.last(std::min(records.size(), refill::LastReads::records_max)))
    reads.note_record(refill::as_read(*record));
  return reads;
}

std::vector<Advance> TableWriter::advances(const Table& table, Records records, const std::string& mark) const {
  if (replaying_ != nullptr) return {advance_in_replay(records)};
  if (restoring_) {
    const Place& read = reader_.place(records.front()->place);
    return {{read, stored_.at(read), stored_.at(read)}};  // It still fences a worker that has lost the partition.
  }
  std::map<std::uint32_t, std::vector<const Record*>> by_place;
  for (const Record* record : records) by_place[record->place].push_back(record);
  std::vector<Advance> moves;
  for (const auto& [index, of_place] : by_place) {
    const Record* const record = of_place.back();
    const Place& place = reader_.place(index);
    const auto epoch = epoch_words_.find(place);
    const std::string words = signature_of(*record) + (epoch == epoch_words_.end() ? "" : epoch->second) +
                              lost_reads_word(reads_after(place, of_place)) + table_word(table.name, store_.rules()) +
                              rejected_word(place, record->offset + 1) + mark;
    moves.push_back({place, stored_.at(place), record->offset + 1, words});
  }
  // In one order, so that two workers cannot wait for each other's rows.
  std::sort(moves.begin(), moves.end(), [](const auto& a, const auto& b) { return a.place < b.place; });
  return moves;
}

Status TableWriter::describe(Table& table) {
  // The copy of another table has that table's columns, and no events.
  const auto is_from_table = [&](const Record* record) {
    return record->owner && !reader_.header(*record, source_header).empty();
  };
  const NewTable shape{
      .for_events = settings_.device_time && !settings_.unwrap && std::ranges::none_of(table.records, is_from_table),
      .for_results = !settings_.latest && !settings_.keeps_history && has_results(table.records)};
  const std::vector<std::string> topics = settings_.table.empty() ? std::vector{table.name} : settings_.topics;
  auto description = TAKE(describe_and_note(store_, table.name, shape, topics));
  if (description.version != table.description.version) {
    table.credit = 0;
    table.fixed_columns = false;
  }
  table.description = std::move(description);
  table.known = true;
  return Ok{};
}

// The sink's own columns have no constraints, so the table keeps its credit.
Status TableWriter::add_columns(Table& table, const std::vector<Column>& columns) {
  if (!settings_.unwrap && columns.size() == 2 && columns[0].name == "payload" && columns[1].name == "schema")
    LOG(warning, "{}: the records seem to have Kafka Connect's envelope; envelope = \"kafka-connect\" unwraps it",
        settings_.name);
  const std::size_t credit = table.credit;
  if (auto added = store_.add_columns(table.name, columns); !added) {
    const auto& present = table.description.columns;
    const auto keeps_misfits = [&](const Column& column) { return column.name == store_.rules().misfits; };
    if (added.error().code != Code::unsupported || std::none_of(present.begin(), present.end(), keeps_misfits))
      return added;
    LOG(warning, "{}: {}; until then new fields are misfits", settings_.name, added.error().what);
    table.fixed_columns = true;
    return Ok{};
  }
  TRY(describe(table));
  table.credit = credit;
  return Ok{};
}

TableRules TableWriter::rules_for(const Table& table) const {
  TableRules rules = store_.rules();
  const auto& own = table.description.own;
  if (settings_.device_time && own) rules.add_device_time = true;
  rules.keeps_kinds = own.has_value();
  const std::vector<std::string> made = own.value_or(OwnTable{}).event_columns;
  // Records in Kafka Connect's envelope are no events.
  if (!settings_.unwrap || !made.empty()) find_event_columns(table.description.columns, made, rules);
  if (table.fixed_columns) rules.add_columns = rules.add_device_time = false;
  rules.names_imports =
      (own && rules.add_columns) || std::ranges::count(table.description.columns, import_column, &Column::name) > 0;
  return rules;
}

// A correction that became a dead letter still deletes the rows that it makes obsolete, but not again when it is
// replayed: by then, the rows of that window are those of its own correction.
Revision TableWriter::revise(const Table& table, Records records) const {
  Revision revision{{records.begin(), records.end()}};
  if (follows_corrections(table))
    revision = settings_.latest ? revise_latest(reader_, records) : revise_windows(reader_, records);
  if (replaying_ != nullptr) revision.replaced.clear();
  if (!settings_.keeps_history)
    std::erase_if(revision.records, [&](const Record* record) { return is_relayed_retraction(reader_, *record); });
  return revision;
}

bool TableWriter::is_left_out(const Record& record) const {
  if (erased_.contains(&record) && (record.value || !settings_.latest || !record.key)) return true;
  return !dead_.empty() && dead_.contains({reader_.place(record.place), record.offset});
}

Outcome TableWriter::lay_out_rows(Table& table, Records records, Sheet& sheet, Revision& revision) {
  if (const Status status = table.known ? Ok{} : describe(table); !status)
    return {WriteStatus::failed, status.error().what};
  if (const Status status = prepare_for_results(table, records); !status)
    return {WriteStatus::failed, status.error().what};
  if (!table.credited &&
      recalled_[reader_.place(records.front()->place)].ends_with(accepting_mark(table.description))) {
    table.credit = refusals_in_a_row;
    table.credited = true;
  }
  revision = revise(table, records);
  std::vector<const Record*> alive;
  for (const Record* record : revision.records)
    if (!is_left_out(*record)) alive.push_back(record);
  const TableRules rules = rules_for(table);
  const std::size_t offered = alive.size();
  if (settings_.latest && !settings_.unwrap && has_event_time(rules)) {
    Outcome dropped =
        drop_older_readings(store_, reader_, table.name, table.description.columns, rules, alive, restoring_);
    if (dropped.write_status != WriteStatus::written) return dropped;
  }
  batch_.read(alive, table.description.columns, rules);
  // A record that is no row must not hide an older reading, so the two are written apart.
  if (alive.size() < offered && !batch_.bad().empty()) return {WriteStatus::rejected};
  sheet = lay_out(batch_.rows(), table.description.columns, rules, settings_.latest);
  if (sheet.missing.empty() && sheet.refused.empty()) return {};
  if (sheet.missing.empty() && records.size() > 1) return {WriteStatus::rejected};
  // The owner may have altered the table since it was described.
  const std::string version = table.description.version;
  Status status = describe(table);
  const bool same = version == table.description.version;
  if (status && same && !sheet.missing.empty()) status = add_columns(table, sheet.missing);
  if (!status) return {WriteStatus::failed, status.error().what};
  if (!same || !sheet.missing.empty())
    return {WriteStatus::changed, fmt::format("table {} is being altered", table.name)};
  const Refused& refused = sheet.refused.front();
  return {WriteStatus::rejected, refused.reason, blame_for(refused)};
}

Outcome TableWriter::try_write(Table& table, Records records, bool probe) {
  Sheet sheet;
  Revision revision;
  if (auto outcome = lay_out_rows(table, records, sheet, revision); outcome.write_status != WriteStatus::written)
    return outcome;
  const Description& description = table.description;
  const auto store = [&](const std::vector<std::string_view>& deleted, const std::vector<Advance>& offsets) {
    return store_.write({table.name,
                         description.columns,
                         description.version,
                         sheet,
                         deleted,
                         offsets,
                         probe,
                         {},
                         revision.replaced,
                         settings_.latest && revision.has_results});
  };
  if (probe) return store({}, {});
  for (const auto& [record, reason] : batch_.bad())
    if (auto status = refuse(*record, reason); !status) return {WriteStatus::failed, status.error().what};
  const auto moves =
      advances(table, records, !sheet.rows.empty() || table.credit > 0 ? accepting_mark(description) : "");
  auto outcome = store(batch_.deleted(), moves);
  if (outcome.write_status == WriteStatus::written) note_written(table, records, moves, sheet);
  return outcome;
}

void TableWriter::note_written(Table& table, Records records, const std::vector<Advance>& moves, const Sheet& sheet) {
  const std::size_t dead = dead_.size();
  for (const Advance& move : moves) {
    if (restoring_) continue;
    stored_[move.place] = move.after;
    lost_reads_[move.place] = lost_reads_in(move.last_record);
    recall_rejected(move.place, move.last_record);
    dead_.erase(dead_.lower_bound({move.place, 0}), dead_.lower_bound({move.place, move.after}));
  }
  if (!sheet.rows.empty()) {
    table.credit = refusals_in_a_row;
    table.credited = true;
    table.doubts = 0;
    note_accepted(table);
  }
  report_.records.add(records.size() - std::min(records.size(), dead - dead_.size()));
  report_.misfits.add(sheet.misfits);
  if (!sheet.crowded.empty()) warn(fmt::format("table {} keeps new fields as misfits: {}", table.name, sheet.crowded));
}

}  // namespace edgelog::connect
