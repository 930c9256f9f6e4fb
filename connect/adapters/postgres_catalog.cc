#include "connect/adapters/postgres_catalog.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "connect/adapters/postgres_table.h"

namespace edgelog::connect {
namespace {

// Temporary children belong to other sessions and are invisible to ours.
const std::string with_members = R"(WITH RECURSIVE member(oid, link) AS (
    SELECT to_regclass($1)::oid, '' UNION
    SELECT i.inhrelid, i.xmin::text FROM member m JOIN pg_inherits i ON i.inhparent = m.oid
    WHERE (SELECT relpersistence FROM pg_class WHERE oid = i.inhrelid) <> 't'))";

// The xmin of a catalog row also shows a change that was undone, and ALTER TYPE ... USING with the same type.
// Types below OID 16384 are built in.
const std::string fingerprint_sql = with_members + R"(,
  used(oid) AS (
    SELECT reltype FROM pg_class WHERE oid = to_regclass($1) UNION
    SELECT part FROM used u, unnest((
      SELECT ARRAY[t.typbasetype, t.typelem] || ARRAY(SELECT atttypid FROM pg_attribute WHERE attrelid = t.typrelid)
      FROM pg_type t WHERE t.oid = u.oid)) part WHERE part >= 16384)
  SELECT
    encode(sha256(textsend(ARRAY(
      SELECT concat(u.oid, ARRAY(SELECT xmin::text FROM pg_enum WHERE enumtypid = u.oid ORDER BY oid),
        ARRAY(SELECT xmin::text FROM pg_attribute WHERE attrelid = (SELECT typrelid FROM pg_type WHERE oid = u.oid)
              AND attnum > 0 ORDER BY attnum))
      FROM used u ORDER BY u.oid)::text)), 'base64'),
    encode(sha256(textsend($3::text || ARRAY(
      SELECT concat(m.oid, ' ', m.link,
        (SELECT (relreplident, relpersistence, relrowsecurity, relforcerowsecurity) FROM pg_class WHERE oid = m.oid),
        ARRAY(SELECT oid FROM pg_attrdef WHERE adrelid = m.oid ORDER BY oid),
        ARRAY(SELECT (indexrelid, indisprimary, indisreplident, indisvalid) FROM pg_index
              WHERE indrelid = m.oid AND indisunique ORDER BY indexrelid))
      FROM member m ORDER BY m.oid, m.link)::text)), 'base64'),
    encode(sha256(textsend(ARRAY(
      SELECT concat(p.xmin, ARRAY(SELECT oid FROM pg_publication_rel WHERE prpubid = p.oid ORDER BY oid))
      FROM pg_publication p WHERE pubname = $2)::text)), 'base64'))";

// From version 18 on, the publication includes stored generated columns.
std::string members_sql() {
  return with_members + R"(
    SELECT c.oid, c.oid::regclass, c.relkind, c.relpersistence = 'p', pg_has_role(c.relowner, 'USAGE'),
      c.relreplident = 'f',
      (SELECT true FROM pg_index WHERE indrelid = c.oid AND indisprimary AND indimmediate AND indisvalid),
      a.attname, format_type(base.oid, base.modifier),
      CASE WHEN a.attcollation NOT IN (0, 100) THEN ' COLLATE ' || a.attcollation::regcollation END,
      CASE WHEN a.attgenerated = 'v' OR a.attgenerated = 's' AND current_setting('server_version_num')::int < 180000
        THEN (SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = c.oid AND adnum = a.attnum) END,
      a.attgenerated = 'v',
      c.relreplident = 'f' OR EXISTS (
        SELECT FROM pg_index WHERE indrelid = c.oid AND indimmediate AND indisvalid
        AND a.attnum = ANY (indkey[0:indnkeyatts - 1])
        AND (c.relreplident = 'd' AND indisprimary OR c.relreplident = 'i' AND indisreplident))
    FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid, )" +
         base_type_sql("a.atttypid", "a.atttypmod") + R"(
    WHERE c.oid = ANY (ARRAY(SELECT oid FROM member)) AND a.attnum > 0 AND NOT a.attisdropped
    ORDER BY c.oid <> to_regclass($1), c.oid, a.attnum)";
}

}  // namespace

Result<Fingerprint> read_fingerprint(Postgres& database, const FollowedTable& followed) {
  const auto rows =
      TAKE(database.prepared(fingerprint_sql, {database.quoted_table(followed.table), followed.publication,
                                               followed.topic + " " + followed.key}));
  const auto& row = rows.front();
  return Fingerprint{row[0], row[1], row[2]};
}

Result<std::vector<Member>> read_members(Postgres& database, const std::string& table) {
  const auto rows = TAKE(database.prepared(members_sql(), {database.quoted_table(table)}));
  if (rows.empty()) return Error{Code::invalid, fmt::format("table {} does not exist", table)};
  std::vector<Member> members;
  for (const auto& row : rows) {
    const auto oid = number_in<std::uint32_t>(row[0]);
    if (members.empty() || members.back().oid != oid)
      members.push_back({oid, row[1], row[2][0], row[3] == "t", row[4] == "t", row[5] == "t", row[6] == "t"});
    members.back().columns.push_back({row[7], row[8], row[9], row[10], row[11] == "t", row[12] == "t"});
  }
  return members;
}

Status read_rejoined(Postgres& database, const FollowedTable& followed, TableShape& shape) {
  if (shape.members.size() == 1) return Ok{};
  const auto rows = TAKE(database.rows(R"(WITH RECURSIVE up(member, published, ancestor, linked) AS (
        SELECT prrelid, age(r.xmin), prrelid, r.xmin::text
        FROM pg_publication_rel r JOIN pg_publication p ON p.oid = prpubid WHERE pubname = $1 UNION
        SELECT member, published, inhparent, i.xmin::text FROM up JOIN pg_inherits i ON inhrelid = ancestor
        WHERE ancestor <> $2)
      SELECT member, linked FROM up WHERE age(linked::xid) < published ORDER BY age(linked::xid) DESC)",
                                       {followed.publication, std::to_string(shape.root().oid)}));
  for (const auto& row : rows)
    for (Member& member : shape.members)
      if (member.oid == number_in<std::uint32_t>(row[0])) member.rejoined = number_in<std::uint32_t>(row[1]);
  return Ok{};
}

Status read_key(Postgres& database, const FollowedTable& followed, TableShape& shape) {
  auto key = TAKE(key_parts(database, followed.table, followed.key));
  shape.key = std::move(key);
  const auto indexed =
      TAKE(database.rows(R"(SELECT indexrelid, attname FROM pg_index JOIN pg_attribute ON attrelid = indrelid
      WHERE indrelid = $1 AND indisunique AND indimmediate AND indisvalid AND indpred IS NULL AND indexprs IS NULL
      AND attnum = ANY (indkey[0:indnkeyatts - 1]))",
                         {std::to_string(shape.root().oid)}));
  std::set<std::string> within_key;
  for (const auto& row : indexed) within_key.insert(row[0]);
  for (const auto& row : indexed)
    if (std::find(shape.key.begin(), shape.key.end(), KeyPart{true, row[1]}) == shape.key.end())
      within_key.erase(row[0]);
  // An index does not span children made with INHERITS.
  shape.unique = !within_key.empty() && (shape.root().kind == 'p' || shape.members.size() == 1);
  return Ok{};
}

Status check_ordinary(Postgres& database, const Member& table) {
  const std::string oid = std::to_string(table.oid);
  const auto found = TAKE(database.rows(
      "SELECT row_security_active($1::oid), to_regclass('timescaledb_information.hypertables') IS NOT NULL", {oid}));
  if (found.front()[0] == "t")
    return Error{Code::invalid, fmt::format("row-level security hides rows of {} from this user, but not their "
                                            "changes: give the user BYPASSRLS, or use mode = \"compare\"",
                                            table.name)};
  if (found.front()[1] != "t") return Ok{};
  const auto hyper = TAKE(database.value(R"(SELECT 1 FROM timescaledb_information.hypertables
      WHERE to_regclass(format('%I.%I', hypertable_schema, hypertable_name)) = $1::oid)",
                                         {oid}));
  if (hyper.empty()) return Ok{};
  return Error{
      Code::invalid,
      fmt::format("{} is a hypertable, whose changes appear under the names of its chunks: use mode = \"compare\"",
                  table.name)};
}

}  // namespace edgelog::connect
