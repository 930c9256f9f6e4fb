#include "connect/adapters/postgres_columns.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

namespace edgelog::connect {
namespace {

struct TypeName {
  const char* name;  // pg_type.typname
  Type type;
};
constexpr std::array types{TypeName{"bool", Type::boolean},
                           TypeName{"int2", Type::int16},
                           TypeName{"int4", Type::int32},
                           TypeName{"int8", Type::int64},
                           TypeName{"float4", Type::float32},
                           TypeName{"float8", Type::float64},
                           TypeName{"numeric", Type::numeric},
                           TypeName{"text", Type::text},
                           TypeName{"varchar", Type::text},
                           TypeName{"bpchar", Type::text},
                           TypeName{"json", Type::json},
                           TypeName{"jsonb", Type::json},
                           TypeName{"timestamptz", Type::timestamptz},
                           TypeName{"timestamp", Type::timestamp},
                           TypeName{"date", Type::date},
                           TypeName{"time", Type::time},
                           TypeName{"timetz", Type::timetz},
                           TypeName{"interval", Type::interval},
                           TypeName{"money", Type::money},
                           TypeName{"name", Type::text},
                           TypeName{"char", Type::text},
                           TypeName{"uuid", Type::uuid}};

Type type_named(std::string_view name) {
  for (const auto& [known, type] : types)
    if (name == known) return type;
  return Type::other;
}

// The upper half of an interval's modifier has a bit for each field: src/include/utils/datetime.h.
IntervalField last_interval_field(int modifier) {
  constexpr std::array bits{std::pair{12, IntervalField::second}, std::pair{11, IntervalField::minute},
                            std::pair{10, IntervalField::hour}, std::pair{3, IntervalField::day},
                            std::pair{1, IntervalField::month}};
  for (const auto& [bit, field] : bits)
    if (((modifier >> (16 + bit)) & 1) != 0) return field;
  return IntervalField::year;
}

// `modifier` is pg_attribute.atttypmod; the layout of numeric's is in src/backend/utils/adt/numeric.c.
void set_limits(Column& column, std::string_view type_name, int modifier) {
  constexpr int header = 4;
  if (column.type == Type::text && modifier > header) column.characters_max = modifier - header;
  if (column.type == Type::text && type_name == "name") column.characters_max = 63;
  if (column.type == Type::text && type_name == "char") column.characters_max = 1;
  column.counts_bytes = type_name == "name" || type_name == "char";
  if (column.type == Type::numeric && modifier >= header) {
    column.precision = (modifier - header) >> 16;
    column.scale = (((modifier - header) & 0x7ff) ^ 0x400) - 0x400;
  }
  if (column.type == Type::timestamptz || column.type == Type::timestamp || column.type == Type::time ||
      column.type == Type::timetz)
    column.scale = modifier >= 0 ? modifier : 6;
  if (column.type == Type::interval) {
    column.scale = std::min(modifier & 0xffff, 6);
    column.last_field = last_interval_field(modifier);
  }
  if (column.type == Type::money) column.scale = modifier;
}

// A sequence of a bigint column does not run out.
constexpr const char* next_number_sql = R"(CASE
    WHEN t.typname NOT IN ('int2', 'int4') OR NOT has_column_privilege(a.attrelid, a.attnum, 'SELECT')
      OR NOT has_column_privilege(a.attrelid, a.attnum, 'INSERT') THEN NULL
    WHEN a.attidentity = '' THEN (
      SELECT drawn FROM pg_attrdef, pg_get_expr(adbin, adrelid) drawn
      WHERE adrelid = a.attrelid AND adnum = a.attnum AND drawn LIKE 'nextval(%')
    ELSE (
      SELECT format('nextval(%L)', name) FROM pg_get_serial_sequence(a.attrelid::regclass::text, a.attname) name
      WHERE has_sequence_privilege(name, 'USAGE, UPDATE')) END)";

// What typed_column() needs to know of `base`, whose row in pg_type is `t`. The locale gives money its scale.
constexpr const char* type_sql = R"(t.typname, format_type(base.oid, -1),
    CASE WHEN t.oid = 'money'::regtype THEN scale(0::money::numeric) ELSE base.modifier END, t.typcategory,
    t.typnamespace = 'pg_catalog'::regnamespace, base.oid)";
constexpr std::size_t type_fields = 6;

// An array's modifier is that of its elements. pg_range has the column rngmultitypid since PostgreSQL 14.
Result<TextRows> read_parts(Postgres& database, const std::string& type, const std::string& modifier) {
  return database.rows(fmt::format(R"(SELECT {}, part.name FROM (
      SELECT '' AS name, typelem AS type, $2::int AS modifier, 0 AS place FROM pg_type WHERE oid = $1 AND typelem <> 0
      UNION ALL SELECT '', rngsubtype, -1, 0 FROM pg_range r
      WHERE $1 IN (rngtypid, (to_jsonb(r) ->> 'rngmultitypid')::oid)
      UNION ALL SELECT attname, atttypid, atttypmod, attnum FROM pg_type JOIN pg_attribute ON attrelid = typrelid
      WHERE pg_type.oid = $1 AND attnum > 0 AND NOT attisdropped) part,
      {} JOIN pg_type t ON t.oid = base.oid ORDER BY part.place)",
                                   type_sql, base_type_sql("part.type", "part.modifier")),
                       {type, modifier});
}

// `row` has the fields of type_sql, then the name. The recursion ends, because no type may contain itself.
Result<Column> typed_column(Postgres& database, const std::vector<std::string>& row) {
  const std::string &type_name = row[0], &modifier = row[2], &category = row[3];
  Column column{row[type_fields], row[4] == "t" ? type_named(type_name) : Type::other, row[1]};
  set_limits(column, type_name, number_in<int>(modifier));
  if (category != "A" && category != "C" && category != "R") return column;
  const auto parts = TAKE(read_parts(database, row[5], modifier));
  for (const auto& each : parts) {
    auto part = typed_column(database, each);
    if (!part) return part;
    column.parts.push_back(std::move(*part));
  }
  if (!column.parts.empty())
    column.type = category == "A" ? Type::array : category == "R" ? Type::range : Type::composite;
  return column;
}

// Changes when a composite type in the table `c` is altered. NULL if it has none.
constexpr const char* composites_version_sql = R"((
    SELECT string_agg(xmin::text, ',' ORDER BY attrelid, attnum) FROM pg_attribute WHERE attrelid = ANY (ARRAY(
      WITH RECURSIVE used(type) AS (
        SELECT atttypid FROM pg_attribute WHERE attrelid = c.oid AND atttypid >= 16384
        UNION SELECT inside FROM used, unnest((
          SELECT ARRAY[typbasetype, typelem] || ARRAY(SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid)
          FROM pg_type WHERE oid = used.type)) inside WHERE inside >= 16384)
      SELECT (SELECT typrelid FROM pg_type WHERE oid = used.type) FROM used))))";

}  // namespace

// Any column of a view may have a default in the table behind it.
Result<std::vector<Column>> read_columns(Postgres& database, const std::string& table) {
  const auto rows =
      TAKE(database.rows(fmt::format(R"(SELECT {}, a.attname,
      a.atthasdef OR a.attidentity = 'd' OR (SELECT typdefault IS NOT NULL FROM pg_type WHERE oid = a.atttypid)
        OR (SELECT relkind = 'v' FROM pg_class WHERE oid = a.attrelid),
      a.attgenerated <> '' OR a.attidentity = 'a', a.attrelid < 16384, {}
      FROM pg_attribute a, {} JOIN pg_type t ON t.oid = base.oid
      WHERE a.attrelid = to_regclass($1) AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum)",
                                     type_sql, next_number_sql, base_type_sql("a.atttypid", "a.atttypmod")),
                         {database.quoted_table(table)}));
  std::vector<Column> columns;
  for (const auto& row : rows) {
    const auto own = std::span(row).subspan(type_fields + 1);
    if (own[2] == "t")
      return Error{Code::invalid,
                   fmt::format("{} is a system table: name another with table = \"SCHEMA.TABLE\"", table)};
    auto column = TAKE(typed_column(database, row));
    column.has_default = own[0] == "t";
    column.generated = own[1] == "t";
    column.next_number = own[3];
    columns.push_back(std::move(column));
  }
  return columns;
}

Result<std::string> read_version(Postgres& database, const std::string& table) {
  static const std::string sql = fmt::format(R"(SELECT concat(c.oid, (relowner, row_security_active(c.oid)),
      ARRAY(SELECT xmin FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 ORDER BY attnum),
      ARRAY(SELECT oid FROM pg_constraint WHERE conrelid = c.oid ORDER BY conname),
      ARRAY(SELECT xmin FROM pg_policy WHERE polrelid = c.oid ORDER BY polname),
      ARRAY(SELECT xmin FROM pg_rewrite WHERE ev_class = c.oid ORDER BY rulename),
      ARRAY(SELECT (xmin, (SELECT xmin FROM pg_proc WHERE oid = tgfoid))
            FROM pg_trigger WHERE tgrelid = c.oid ORDER BY tgname), {})
      FROM pg_class c WHERE c.oid = to_regclass($1))",
                                             composites_version_sql);
  const auto rows = TAKE(database.prepared(sql, {database.quoted_table(table)}));
  return rows.empty() ? std::string() : rows.front().front();
}

Result<TableTraits> read_traits(Postgres& database, const std::string& table) {
  const auto rows =
      TAKE(database.rows("SELECT relhasrules, row_security_active(oid) FROM pg_class WHERE oid = to_regclass($1)",
                         {database.quoted_table(table)}));
  if (rows.empty()) return TableTraits{};
  const bool rules = rows.front()[0] == "t", row_security = rows.front()[1] == "t";  // a view has a rule
  return TableTraits{!rules && !row_security, row_security};
}

}  // namespace edgelog::connect
