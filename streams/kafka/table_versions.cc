#include "streams/kafka/table_versions.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "common/io/loop.h"
#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/text/iso8601.h"
#include "common/uplink/names.h"
#include "streams/engine/engine.h"

namespace edgelog::streams {
namespace {

// Even a busy machine commits so many long before the transaction times out.
constexpr std::size_t versions_per_transaction = 20'000;

std::string version_value(const std::string& table, const RowVersions::Key& key, RowVersions::Stay stay) {
  json::Builder value;
  value.integer("v", 1).text("table", table);
  if (key.second != no_time) value.integer("from_ms", key.second);
  if (stay.until != end_of_time) value.integer("until_ms", stay.until);
  if (stay.count != 1) value.integer("count", stay.count);
  return value.raw(key.first.starts_with('[') ? "columns" : "row", key.first).json();
}

const TableHistory::Prefixes& prefixes_in(const TableVersions::Backdating& backdating, std::size_t table) {
  static const TableHistory::Prefixes none;
  return table < backdating.size() ? backdating[table] : none;
}

// TASK:TABLE:
std::string_view table_prefix_of(std::string_view key) { return key.substr(0, key.find(':', key.find(':') + 1) + 1); }

}  // namespace

TableVersions::TableVersions(const Assignment& task, Select& select) : task_(task), query_(task.query) {
  if (!query_.windows || select.uses_previous()) return;
  for (std::size_t i = 0; i < query_.tables.size(); ++i) histories_.emplace_back(query_, select.table(i));
  unsaved_.resize(histories_.size());
  noticed_.resize(histories_.size(), no_time);
}

// The versions of a table that the query no longer joins stay in the topic, for a rollback.
Status TableVersions::restore(const std::string& value, Origin origin) {
  const auto stored = json::Object::parse(value);
  if (!stored || stored->integer("v") != 1 ||
      (stored->nested("row").empty() && stored->nested("columns").empty() && !stored->has("noticed_ms")))
    return Error{Code::corrupt,
                 fmt::format("topic {} has a record that is no table's version 1; upgrade edgelog-streams",
                             ops::tables_topic_of(query_.name))};
  const auto table = std::ranges::find(query_.tables, stored->text("table"), &TableSpec::name);
  if (table == query_.tables.end()) return Ok{};
  const auto index = static_cast<std::size_t>(table - query_.tables.begin());
  if (stored->has("noticed_ms")) {
    noticed_[index] = std::clamp<Millis>(stored->integer("noticed_ms"), 0, io::wall_now().value());
    return Ok{};
  }
  const auto number = [&](std::string_view name, std::int64_t usual) {
    return stored->has(name) ? stored->integer(name) : usual;
  };
  TableHistory& history = histories_[index];
  const bool is_row = stored->has("row");
  RowVersions& versions = is_row ? history.rows() : history.columns();
  const RowVersions::Key key{stored->nested(is_row ? "row" : "columns"), number("from_ms", no_time)};
  const RowVersions::Stay stay{number("until_ms", end_of_time), number("count", 1)};
  versions.restore(key, stay);
  if (origin != Origin::own) versions.remove(key);
  // Written again, it is this query's own, and no later query of the same name takes it.
  if (origin == Origin::migrated) versions.set(key.first, {key.second, stay.until}, stay.count);
  return Ok{};
}

Status TableVersions::read_stored(KafkaReader& reader, const UndoneList& undone, bool is_new,
                                  const std::atomic<bool>& stop) {
  struct Stored {
    std::string value;
    Origin origin = Origin::own;
  };
  std::map<std::string, Stored, std::less<>> newest;  // by key
  const std::string own = task_.name() + ':';
  const auto origin_of = [&](const Record& record) {
    if (undone.hides(reader, record)) return Origin::erased;
    if (!reader.header(record, std::string(ops::migrated_header)).empty()) return Origin::migrated;
    return is_new ? Origin::earlier : Origin::own;
  };
  const auto take = [&](const Record& record) -> Status {
    if (!record.key || !record.key->starts_with(own)) return Ok{};
    if (record.value)
      newest[std::string(*record.key)] = {std::string(*record.value), origin_of(record)};
    else
      newest.erase(std::string(*record.key));
    return Ok{};
  };
  auto scan = TAKE(Scan::since(reader, {{ops::tables_topic_of(query_.name), 0}}, no_time));
  TRY(scan.finish(take, stop));
  // While a table has a migrated record, its others come from a start that was killed as it wrote them again.
  std::set<std::string, std::less<>> migrated;
  const auto is_migrated = [](const auto& entry) { return entry.second.origin == Origin::migrated; };
  for (const auto& [key, stored] : newest | std::views::filter(is_migrated)) migrated.emplace(table_prefix_of(key));
  for (; !newest.empty(); newest.erase(newest.begin())) {
    const auto& [key, stored] = *newest.begin();
    const bool is_taken_over = stored.origin == Origin::earlier && migrated.contains(table_prefix_of(key));
    TRY(restore(stored.value, is_taken_over ? Origin::migrated : stored.origin));
  }
  return Ok{};
}

Status TableVersions::open(Publisher& publisher, KafkaReader& reader, const UndoneList& undone, Start start,
                           const std::atomic<bool>& stop) {
  if (histories_.empty()) return Ok{};
  is_stored_ = TAKE(publisher.open_tables_topic());
  if (is_stored_) TRY(read_stored(reader, undone, start.is_new, stop));
  std::int64_t obeyed = 0;
  for (const Checkpoint& checkpoint : start.checkpoints) {
    obeyed = std::max(obeyed, checkpoint.obeyed);
    uncorrected_ = hull_of(uncorrected_, {checkpoint.unknown_from, checkpoint.unknown_to});
  }
  for (TableHistory& history : histories_) history.forget_erased(obeyed);
  TRY(start.is_new ? begin_histories() : follow(oldest_open(start.checkpoints, query_.windows)));
  return store_in_parts(publisher, stop);
}

// The present rows count for all earlier time, except for a past that has come along from another cluster.
Status TableVersions::begin_histories() {
  const Millis now = io::wall_now().value();
  for (std::size_t i = 0; i < histories_.size(); ++i) {
    TableHistory& history = histories_[i];
    const Millis window = query_.windows.first_containing(time_of_change(i, now));
    TRY(history.follow(history.columns().all().empty() ? no_time : window, time_of_change(i, now)));
    const Ranges unknown = history.unknown_windows();
    for (const Range windows : unknown.all()) TRY(history.backdate(windows, {""}));
  }
  set_large_change_aside(now);
  return Ok{};
}

// Otherwise a window between the two starts would see half of the change. A topic's records have their own times.
Millis TableVersions::time_of_change(std::size_t table, Millis now) const {
  return noticed_[table] == no_time || !query_.tables[table].topic.empty() ? now : noticed_[table];
}

Status TableVersions::follow(Millis open) {
  const Millis now = io::wall_now().value();
  for (std::size_t i = 0; i < histories_.size(); ++i) TRY(histories_[i].follow(open, time_of_change(i, now)));
  set_large_change_aside(now);
  return Ok{};
}

void TableVersions::set_large_change_aside(Millis now) {
  std::size_t rows = 0;
  for (std::size_t i = 0; i < histories_.size(); ++i) {
    std::set<RowVersions::Key> changed = histories_[i].rows().take_unsaved();
    unsaved_[i].merge(changed);
    rows += unsaved_[i].size();
  }
  has_large_change_ = is_stored_ && rows > versions_per_transaction;
  for (Millis& noticed : noticed_)
    if (has_large_change_ && noticed == no_time) noticed = now;
}

// The versions of one row share a transaction, so that those in the topic never overlap.
Status TableVersions::store_rows(Publisher& publisher, std::size_t table, const std::atomic<bool>& stop) {
  std::size_t uncommitted = 0;
  std::string last_row;
  for (auto& keys = unsaved_[table]; !keys.empty(); keys.erase(keys.begin())) {
    if (uncommitted >= versions_per_transaction && keys.begin()->first != last_row) {
      TRY(publisher.commit_tables_topic());
      if (stop) return Error{Code::closed, "stopped"};
      uncommitted = 0;
    }
    TRY(send_version(publisher, table, histories_[table].rows(), *keys.begin()));
    last_row = keys.begin()->first;
    ++uncommitted;
  }
  return publisher.commit_tables_topic();
}

// The columns come last: a first version counts for all earlier time until they are stored.
Status TableVersions::store_in_parts(Publisher& publisher, const std::atomic<bool>& stop) {
  if (!has_large_change_) return Ok{};
  for (std::size_t i = 0; i < histories_.size(); ++i) {
    json::Builder note;
    note.integer("v", 1).text("table", query_.tables[i].name).integer("noticed_ms", noticed_[i]);
    TRY(publisher.send_to_tables_topic(key_prefix(i), note.json()));
  }
  for (std::size_t i = 0; i < histories_.size(); ++i) TRY(store_rows(publisher, i, stop));
  has_large_change_ = false;
  return Ok{};
}

Status TableVersions::show(Millis window, const Backdating& backdating) {
  for (std::size_t i = 0; i < histories_.size(); ++i) TRY(histories_[i].show(window, prefixes_in(backdating, i)));
  return Ok{};
}

Status TableVersions::backdate(Range windows, const Backdating& backdating) {
  for (std::size_t i = 0; i < histories_.size(); ++i) TRY(histories_[i].backdate(windows, prefixes_in(backdating, i)));
  return Ok{};
}

bool TableVersions::has_changed_before(Millis window) {
  return std::ranges::any_of(histories_, [&](TableHistory& history) { return history.rows().has_changed_by(window); });
}

Status TableVersions::drop_before(Millis window) {
  for (TableHistory& history : histories_) TRY(history.drop_before(window));
  return Ok{};
}

std::string TableVersions::key_prefix(std::size_t table) const {
  return fmt::format("{}:{}:", task_.name(), query_.tables[table].name);
}

Status TableVersions::send_version(Publisher& publisher, std::size_t table, const RowVersions& versions,
                                   const RowVersions::Key& key) const {
  const TableSpec& spec = query_.tables[table];
  std::optional<std::string> value;
  if (const auto found = versions.all().find(key); found != versions.all().end())
    value = version_value(spec.name, key, found->second);
  if (value && value->size() > result_bytes_max)
    return Error{Code::full,
                 fmt::format("{}: the columns that the SELECT reads have more than {} bytes in one row; read fewer",
                             spec.place, result_bytes_max)};
  const std::string from = key.second == no_time ? "" : std::to_string(key.second);
  return publisher.send_to_tables_topic(
      fmt::format("{}{:016x}:{}", key_prefix(table), uplink::sha256_prefix(key.first), from), value);
}

Result<std::size_t> TableVersions::send_table(Publisher& publisher, std::size_t table) {
  TableHistory& history = histories_[table];
  std::set<RowVersions::Key> rows = std::exchange(unsaved_[table], {}), later = history.rows().take_unsaved();
  rows.merge(later);
  const std::set<RowVersions::Key> columns = history.columns().take_unsaved();
  if (!is_stored_) return std::size_t{0};
  for (const RowVersions::Key& key : rows) TRY(send_version(publisher, table, history.rows(), key));
  for (const RowVersions::Key& key : columns) TRY(send_version(publisher, table, history.columns(), key));
  const bool was_stored_in_part = std::exchange(noticed_[table], no_time) != no_time;
  if (was_stored_in_part) TRY(publisher.send_to_tables_topic(key_prefix(table), std::nullopt));
  return rows.size() + columns.size() + (was_stored_in_part ? 1 : 0);
}

Result<std::size_t> TableVersions::send(Publisher& publisher) {
  std::size_t sent = 0;
  for (std::size_t i = 0; i < histories_.size() && !has_large_change_; ++i) sent += TAKE(send_table(publisher, i));
  return sent;
}

Ranges TableVersions::unknown_windows(const Backdating& backdating) const {
  Ranges unknown;
  for (std::size_t i = 0; i < histories_.size(); ++i)
    if (std::ranges::count(prefixes_in(backdating, i), "") == 0) unknown.add(histories_[i].unknown_windows());
  return unknown;
}

std::string TableVersions::flags_for(Range windows) const {
  std::string flags;
  for (std::size_t i = 0; i < histories_.size(); ++i)
    if (histories_[i].unknown_windows().overlaps(windows)) flags += " --table " + query_.tables[i].name;
  return flags;
}

void TableVersions::note_uncorrected(const Ranges& windows) {
  for (const Range range : windows.all()) uncorrected_ = hull_of(uncorrected_, range);
}

Ranges TableVersions::take_correctable() {
  Ranges correctable;
  if (!uncorrected_.empty()) correctable.add(std::exchange(uncorrected_, {}));
  const Ranges unknown = unknown_windows();
  for (const Range range : unknown.all()) note_uncorrected(correctable.take(range));
  return correctable;
}

void TableVersions::forget_uncorrected_before(Millis window) {
  uncorrected_.from = std::max(uncorrected_.from, window);
  if (uncorrected_.empty()) uncorrected_ = {};
}

void TableVersions::stamp(Checkpoint& checkpoint) const {
  checkpoint.unknown_from = uncorrected_.from;
  checkpoint.unknown_to = uncorrected_.to;
}

std::string lacks_tables_topic(const Query& query, std::string_view what) {
  return fmt::format(
      "{}: it cannot keep {}, since its login may not create topic {}; repeat `edgelog user add` for that login with "
      "--role streams, and reload the service",
      query.path, what, ops::tables_topic_of(query.name));
}

std::string TableVersions::problem() const {
  if (!is_stored_) return lacks_tables_topic(query_, "the versions of its lookup tables");
  if (uncorrected_.empty()) return {};
  const auto show_time = [](Millis time) { return text::format_iso8601(WallMillis{time}); };
  return fmt::format(
      "{}: some windows lack a correction, since the rows that their lookup tables had are not known; to compute them "
      "with today's rows, run `edgelog recompute {} --from {} --to {}{}`",
      query_.path, query_.name, show_time(uncorrected_.from), show_time(uncorrected_.to), flags_for(uncorrected_));
}

}  // namespace edgelog::streams
