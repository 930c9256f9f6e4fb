#include "streams/kafka/table_versions.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/io/loop.h"
#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/text/iso8601.h"
#include "common/uplink/names.h"
#include "streams/engine/engine.h"

namespace edgelog::streams {
namespace {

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

}  // namespace

TableVersions::TableVersions(const Assignment& task, Select& select) : task_(task), query_(task.query) {
  if (!query_.windows || select.uses_previous()) return;
  for (std::size_t i = 0; i < query_.tables.size(); ++i) histories_.emplace_back(query_, select.table(i));
}

// The versions of a table that the query no longer joins stay in the topic, for a rollback.
Status TableVersions::restore(const std::string& value, Origin origin) {
  const auto stored = json::Object::parse(value);
  if (!stored || stored->integer("v") != 1 || (stored->nested("row").empty() && stored->nested("columns").empty()))
    return Error{Code::corrupt,
                 fmt::format("topic {} has a record that is no table's version 1; upgrade edgelog-streams",
                             ops::tables_topic_of(query_.name))};
  const auto table = std::ranges::find(query_.tables, stored->text("table"), &TableSpec::name);
  if (table == query_.tables.end()) return Ok{};
  const auto number = [&](std::string_view name, std::int64_t usual) {
    return stored->has(name) ? stored->integer(name) : usual;
  };
  TableHistory& history = histories_[static_cast<std::size_t>(table - query_.tables.begin())];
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
    if (undone.hides(reader, record)) return Origin::revoked;
    if (!reader.header(record, std::string(ops::migrated_header)).empty()) return Origin::migrated;
    return is_new ? Origin::revoked : Origin::own;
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
  for (; !newest.empty(); newest.erase(newest.begin()))
    TRY(restore(newest.begin()->second.value, newest.begin()->second.origin));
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
  return start.is_new ? begin_histories() : follow(oldest_open(start.checkpoints, query_.windows));
}

// The present rows count for all earlier time, except for a past that has come along from another cluster.
Status TableVersions::begin_histories() {
  const Millis now = io::wall_now().value();
  for (TableHistory& history : histories_) {
    TRY(history.follow(history.columns().all().empty() ? no_time : query_.windows.first_containing(now), now));
    const Ranges unknown = history.unknown_windows();
    for (const Range windows : unknown.all()) TRY(history.backdate(windows, {""}));
  }
  return Ok{};
}

Status TableVersions::follow(Millis open) {
  for (TableHistory& history : histories_) TRY(history.follow(open, io::wall_now().value()));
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

Result<std::size_t> TableVersions::send_unsaved(Publisher& publisher, std::size_t table, RowVersions& versions) const {
  const std::set<RowVersions::Key> unsaved = versions.take_unsaved();
  if (!is_stored_) return std::size_t{0};
  const TableSpec& spec = query_.tables[table];
  for (const RowVersions::Key& key : unsaved) {
    std::optional<std::string> value;
    if (const auto found = versions.all().find(key); found != versions.all().end())
      value = version_value(spec.name, key, found->second);
    if (value && value->size() > result_bytes_max)
      return Error{Code::full,
                   fmt::format("{}: the columns that the SELECT reads have more than {} bytes in one row; read fewer",
                               spec.place, result_bytes_max)};
    const std::string from = key.second == no_time ? "" : std::to_string(key.second);
    TRY(publisher.send_to_tables_topic(
        fmt::format("{}:{}:{:016x}:{}", task_.name(), spec.name, uplink::sha256_prefix(key.first), from), value));
  }
  return unsaved.size();
}

Result<std::size_t> TableVersions::send(Publisher& publisher) {
  std::size_t sent = 0;
  for (std::size_t i = 0; i < histories_.size(); ++i)
    for (RowVersions* const versions : {&histories_[i].rows(), &histories_[i].columns()})
      sent += TAKE(send_unsaved(publisher, i, *versions));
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
