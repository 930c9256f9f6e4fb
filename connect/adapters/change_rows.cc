#include "connect/adapters/change_rows.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "connect/adapters/postgres_arrays.h"
#include "connect/adapters/postgres_table.h"

namespace edgelog::connect {
namespace {

using FieldKind = pgoutput::Field::Kind;

// Errors of the connection or the server, as opposed to those of a value or a statement.
bool is_transient(std::string_view state) {
  const std::string_view kind = state.substr(0, 2);
  return kind.empty() || kind == "08" || kind == "40" || kind == "53" || kind == "55" || kind == "57" || kind == "58";
}

std::string computed_column(const Postgres& database, const MemberColumn& column) {
  return fmt::format("({})::{} AS {}", column.expression, column.type, database.quoted(column.name));
}

}  // namespace

// Casts to base types: a domain would refuse the NULL of a column that was not logged.
Result<std::string> ChangeRows::sent_columns(const Member* member) {
  std::vector<std::int64_t> oids, modifiers;
  for (const auto& column : relation_.columns) {
    oids.push_back(column.type);
    modifiers.push_back(column.modifier);
  }
  const auto declared = TAKE(database_.prepared(
      "SELECT format_type(base.oid, base.modifier) FROM unnest($1::oid[], $2::int[]) WITH ORDINALITY u(o, m, n), " +
          base_type_sql("u.o", "u.m") + " ORDER BY u.n",
      {fmt::format("{{{}}}", fmt::join(oids, ",")), fmt::format("{{{}}}", fmt::join(modifiers, ","))}));
  std::vector<std::string> columns;
  for (std::size_t i = 0; i < relation_.columns.size(); ++i) {
    const std::string& name = relation_.columns[i].name;
    const MemberColumn* known = member == nullptr ? nullptr : member->column(name);
    const bool dropped = declared[i][0] == "???";
    if (dropped) problem_ = fmt::format("the type of the column \"{}\" was dropped", name);
    columns.push_back(fmt::format("u.c{}::{}{} AS {}", i, dropped ? "text" : declared[i][0],
                                  known == nullptr ? "" : known->collation, database_.quoted(name)));
  }
  return fmt::format("{}", fmt::join(columns, ", "));
}

// The table's columns in its order; a partition may have another order, and a child more columns.
std::string ChangeRows::shown_columns(const Member* root, const Member* member) const {
  if (member == nullptr) return "sent.*";
  std::vector<std::string> shown;
  for (const MemberColumn& column : root->columns) {
    const MemberColumn* own = member->column(column.name);
    shown.push_back(own == nullptr || own->expression.empty() ? "sent." + database_.quoted(column.name)
                                                              : computed_column(database_, *own));
  }
  return fmt::format("{}", fmt::join(shown, ", "));
}

Status ChangeRows::describe(const Checkpoint& then, const TableShape& now) {
  const Member* member = now.member(relation_.id);
  problem_ = member == nullptr ? fmt::format("{} is no longer part of the table", relation_.name) : "";
  // A partition that is published under its own name also reports what is written while it is detached.
  if (member != nullptr && member->rejoined != 0 && then.fingerprint.members != now.fingerprint.members &&
      !Snapshot(then.snapshot).sees(member->rejoined))
    problem_ = fmt::format("{} may have been detached at the time of this change", relation_.name);
  // After ALTER TABLE the catalog does not tell which columns a change had. The stream does, unless some were
  // generated or belong to a child only.
  if (member != nullptr && then.fingerprint.columns != now.fingerprint.columns) {
    if (then.computed || now.computed() || (member != &now.root() && now.root().kind != 'p'))
      problem_ = "the table was altered, and its columns at the time of this change are unknown";
    member = nullptr;
  }
  const auto sent = TAKE(sent_columns(member));
  std::vector<std::string> arrays, aliases;
  in_key_.clear();
  old_key_logged_ = true;
  for (const auto& column : relation_.columns) {
    aliases.push_back(fmt::format("c{}", arrays.size()));
    arrays.push_back(fmt::format("${}::text[]", aliases.size()));
    in_key_.push_back(std::any_of(now.key.begin(), now.key.end(), [&](const KeyPart& part) {
      return part.is_column &&
             (part.text == column.name || (member != nullptr && member->column(part.text)->reads(column.name)));
    }));
    if (in_key_.back() && !column.identity) old_key_logged_ = false;
  }
  const std::string from = fmt::format(
      "FROM unnest({}) WITH ORDINALITY AS u({}, place), LATERAL (SELECT {} FROM (SELECT {}) sent) t ORDER BY u.place",
      fmt::join(arrays, ", "), fmt::join(aliases, ", "), shown_columns(&now.root(), member), sent);
  keys_sql_ = fmt::format("SELECT {} {}", key_expression(database_, now.key, "t"), from);
  rows_sql_ = "SELECT pg_catalog.row_to_json(t.*)::text " + from;
  described_ = {then.fingerprint, now.fingerprint};
  return Ok{};
}

// The old row has those unchanged large values that belong to the replica identity.
void ChangeRows::note_unchanged(const Item& item) const {
  const pgoutput::Tuple& before = item.logged->before;
  pgoutput::Tuple& after = item.logged->after;
  for (std::size_t i = 0; i < std::min(after.size(), in_key_.size()); ++i) {
    if (after[i].kind != FieldKind::unchanged) continue;
    if (i < before.size() && before[i].kind == FieldKind::text)
      after[i] = before[i];
    else if (in_key_[i])
      item.change->problem = "PostgreSQL did not log the key";
    else
      item.change->unchanged.push_back(relation_.columns[i].name);
  }
}

Status ChangeRows::render(const Checkpoint& then, const TableShape& now, const std::vector<Item>& items) {
  if (described_ != std::pair(then.fingerprint, now.fingerprint)) TRY(describe(then, now));
  std::vector<Wanted> keys, rows;
  for (const auto& [logged, change] : items) {
    change->relation = relation_.id;
    change->problem = logged->inserted || old_key_logged_ ? problem_ : "PostgreSQL did not log the row's old key";
    note_unchanged({logged, change});
    if (!logged->before.empty()) keys.push_back({&logged->before, &change->old_key, change});
    if (logged->after.empty()) continue;
    keys.push_back({&logged->after, &change->key, change});
    rows.push_back({&logged->after, &change->json, change});
  }
  TRY(select(true, keys));
  TRY(select(false, rows));
  for (const auto& [logged, change] : items) {
    if (change->json && change->problem.empty()) change->problem = encoding_problem(*change->json);
    if (!logged->inserted && logged->before.empty()) change->old_key = change->key;
    for (const auto* key : {&change->old_key, &change->key})
      if (*key && (!now.unique || is_ambiguous(now.key, **key))) change->shared_key = true;
  }
  return Ok{};
}

// Halves the list until a value that PostgreSQL no longer accepts, such as a renamed label of an enum, is alone.
Status ChangeRows::select(bool keys, std::span<const Wanted> wanted) {
  if (wanted.empty()) return Ok{};
  ArrayParameters parameters;
  std::vector<Cell> cells(wanted.size());
  for (std::size_t column = 0; column < in_key_.size(); ++column) {
    for (std::size_t i = 0; i < wanted.size(); ++i) {
      const pgoutput::Tuple& tuple = *wanted[i].tuple;
      const bool text = (!keys || in_key_[column]) && column < tuple.size() && tuple[column].kind == FieldKind::text;
      cells[i] = text ? Cell{tuple[column].text.data(), tuple[column].text.size()} : Cell{};
    }
    parameters.add_texts(cells);
  }
  const PostgresResult result = parameters.run(database_.get(), keys ? keys_sql_ : rows_sql_);
  if (PQresultStatus(result.get()) == PGRES_TUPLES_OK) {
    for (int row = 0; row < PQntuples(result.get()); ++row)
      if (PQgetisnull(result.get(), row, 0) == 0)
        *wanted[static_cast<std::size_t>(row)].text = PQgetvalue(result.get(), row, 0);
    return Ok{};
  }
  const std::string reason = "database: read a change: " + database_.message(result.get());
  if (is_transient(sqlstate(result.get()))) return Error{Code::io, reason};
  if (wanted.size() == 1 || sqlstate(result.get()).starts_with("42")) {
    for (const Wanted& one : wanted) one.change->problem = reason;
    return Ok{};
  }
  TRY(select(keys, wanted.first(wanted.size() / 2)));
  return select(keys, wanted.subspan(wanted.size() / 2));
}

Result<std::string> compute_generated(Postgres& database, const Member& member, const Change& change) {
  std::vector<std::string> outputs;
  std::set<std::string> inputs;
  for (const MemberColumn& column : member.columns) {
    if (std::none_of(change.unchanged.begin(), change.unchanged.end(),
                     [&](const auto& name) { return column.reads(name); }))
      continue;
    outputs.push_back(computed_column(database, column));
    for (const MemberColumn& input : member.columns)
      if (column.reads(input.name))
        inputs.insert(fmt::format("{} {}{}", database.quoted(input.name), input.type, input.collation));
  }
  if (outputs.empty()) return std::string("{}");
  auto json = database.value(
      fmt::format("SELECT pg_catalog.row_to_json(t.*) FROM (SELECT {} FROM json_to_record($1) AS sent({})) t",
                  fmt::join(outputs, ", "), fmt::join(inputs, ", ")),
      {change.json.value_or("{}")});
  if (json || PQstatus(database.get()) != CONNECTION_OK) return json;
  return Error{Code::invalid, json.error().what};
}

}  // namespace edgelog::connect
