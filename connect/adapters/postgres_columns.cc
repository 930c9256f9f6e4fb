#include "connect/adapters/postgres_columns.h"

#include <fmt/format.h>

#include <array>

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
                           TypeName{"name", Type::text},
                           TypeName{"char", Type::text},
                           TypeName{"uuid", Type::uuid}};

Type type_named(std::string_view name) {
  for (const auto& [known, type] : types)
    if (name == known) return type;
  return Type::other;
}

// `modifier` is pg_attribute.atttypmod; the layout of numeric's is in src/backend/utils/adt/numeric.c.
void set_limits(Column& column, std::string_view type_name, int modifier) {
  constexpr int header = 4;
  if (column.type == Type::text && modifier > header) column.characters_max = modifier - header;
  if (column.type == Type::text && type_name == "name") column.characters_max = 63;
  if (column.type == Type::text && type_name == "char") column.characters_max = 1;
  if (column.type == Type::numeric && modifier >= header) {
    column.precision = (modifier - header) >> 16;
    column.scale = (((modifier - header) & 0x7ff) ^ 0x400) - 0x400;
  }
  if (column.type == Type::timestamptz || column.type == Type::timestamp || column.type == Type::time)
    column.scale = modifier >= 0 ? modifier : 6;
  if (type_name == "money") column.scale = 2;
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

}  // namespace

// Any column of a view may have a default in the table behind it.
Result<std::vector<Column>> read_columns(Postgres& database, const std::string& table) {
  const auto rows = database.rows(fmt::format(R"(SELECT a.attname, t.typname, format_type(base.oid, -1), base.modifier,
      a.atthasdef OR a.attidentity = 'd' OR (SELECT typdefault IS NOT NULL FROM pg_type WHERE oid = a.atttypid)
        OR (SELECT relkind = 'v' FROM pg_class WHERE oid = a.attrelid),
      a.attgenerated <> '' OR a.attidentity = 'a', t.typcategory IN ('A', 'C'),
      t.typnamespace = 'pg_catalog'::regnamespace, a.attrelid < 16384, {}
      FROM pg_attribute a, {} JOIN pg_type t ON t.oid = base.oid
      WHERE a.attrelid = to_regclass($1) AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum)",
                                              next_number_sql, base_type_sql("a.atttypid", "a.atttypmod")),
                                  {database.quoted_table(table)});
  if (!rows) return rows.error();
  std::vector<Column> columns;
  for (const auto& row : *rows) {
    if (row[8] == "t")
      return Error{Code::invalid,
                   fmt::format("{} is a system table: name another with table = \"SCHEMA.TABLE\"", table)};
    Column column{row[0], row[6] == "t" ? Type::structured : row[7] == "t" ? type_named(row[1]) : Type::other, row[2]};
    set_limits(column, row[1], number_in<int>(row[3]));
    column.has_default = row[4] == "t";
    column.generated = row[5] == "t";
    column.next_number = row[9];
    columns.push_back(std::move(column));
  }
  return columns;
}

Result<std::string> read_version(Postgres& database, const std::string& table) {
  const auto rows = database.prepared(R"(SELECT concat(c.oid, (relowner, row_security_active(c.oid)),
      ARRAY(SELECT xmin FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 ORDER BY attnum),
      ARRAY(SELECT oid FROM pg_constraint WHERE conrelid = c.oid ORDER BY conname),
      ARRAY(SELECT xmin FROM pg_policy WHERE polrelid = c.oid ORDER BY polname),
      ARRAY(SELECT xmin FROM pg_rewrite WHERE ev_class = c.oid ORDER BY rulename),
      ARRAY(SELECT (xmin, (SELECT xmin FROM pg_proc WHERE oid = tgfoid))
            FROM pg_trigger WHERE tgrelid = c.oid ORDER BY tgname))
      FROM pg_class c WHERE c.oid = to_regclass($1))",
                                      {database.quoted_table(table)});
  if (!rows) return rows.error();
  return rows->empty() ? std::string() : rows->front().front();
}

Result<TableTraits> read_traits(Postgres& database, const std::string& table) {
  const auto rows =
      database.rows("SELECT relhasrules, row_security_active(oid) FROM pg_class WHERE oid = to_regclass($1)",
                    {database.quoted_table(table)});
  if (!rows) return rows.error();
  if (rows->empty()) return TableTraits{};
  const bool rules = rows->front()[0] == "t", row_security = rows->front()[1] == "t";  // a view has a rule
  return TableTraits{!rules && !row_security, row_security};
}

}  // namespace edgelog::connect
