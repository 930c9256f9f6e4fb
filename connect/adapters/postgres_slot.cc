#include "connect/adapters/postgres_slot.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "common/base/log.h"

namespace edgelog::connect {

PostgresSlot::PostgresSlot(Postgres& database, const std::string& connector)
    : database_(database), name_("edgelog_" + connector) {
  std::replace(name_.begin(), name_.end(), '-', '_');  // a slot's name has letters, digits and _
}

Status PostgresSlot::lock() {
  const auto locked =
      TAKE(database_.value("SELECT pg_try_advisory_lock(hashtext('edgelog-connect'), hashtext($1))", {name_}));
  if (locked == "t") return Ok{};
  return Error{Code::exists, "another worker copies this table"};
}

Status PostgresSlot::check() {
  const auto rows = TAKE(database_.rows(R"(SELECT current_setting('wal_level'),
      count(*) FILTER (WHERE slot_name <> $1) >= current_setting('max_replication_slots')::int,
      min(coalesce(database::text, 'none')) FILTER (WHERE slot_name = $1 AND database IS DISTINCT FROM current_database())
      FROM pg_replication_slots)",
                                        {name_}));
  const auto& row = rows.front();
  if (row[0] != "logical")
    return Error{
        Code::invalid,
        fmt::format(
            "mode = \"changes\" needs wal_level = logical in postgresql.conf and a restart of PostgreSQL; it is {}",
            row[0])};
  if (row[1] == "t") return Error{Code::invalid, "all replication slots are in use: raise max_replication_slots"};
  // The names of slots are the server's, those of publications the database's.
  if (!row[2].empty())
    return Error{
        Code::invalid,
        fmt::format(
            "the replication slot {} belongs to another database of this server, {}: give this source another name",
            name_, row[2])};
  return Ok{};
}

// A publication of just this table may come from an administrator, or from an interrupted start of version 1.
Status PostgresSlot::check_ours(const std::string& table) {
  const auto foreign = TAKE(database_.value(R"(SELECT 'publication' FROM pg_publication p WHERE pubname = $1
      AND coalesce(obj_description(p.oid, 'pg_publication'), '') !~ '^(edgelog-[0-9]+|[0-9a-f]{32}) '
      AND NOT coalesce((SELECT bool_and(prrelid = to_regclass($2) OR prrelid IN (
          SELECT inhrelid FROM pg_inherits WHERE inhparent = to_regclass($2)))
        FROM pg_publication_rel WHERE prpubid = p.oid), false) UNION
      SELECT 'replication slot' FROM pg_replication_slots
      WHERE slot_name = $1 AND database = current_database() AND plugin <> 'pgoutput')",
                                            {name_, database_.quoted_table(table)}));
  if (foreign.empty()) return Ok{};
  return Error{Code::invalid,
               fmt::format("the {} {} was not created by this source: give the source another name", foreign, name_)};
}

Result<std::int64_t> PostgresSlot::abandoned_bytes() {
  const auto bytes = TAKE(database_.value(R"(SELECT pg_current_wal_lsn() - restart_lsn FROM pg_replication_slots
      WHERE slot_name = $1 AND database = current_database() AND NOT active AND NOT pg_is_in_recovery())",
                                          {name_}));
  return number_in<std::int64_t>(bytes);
}

Result<PostgresSlot::State> PostgresSlot::state() {
  const auto rows = TAKE(database_.prepared(R"(SELECT
      wal_status <> 'lost' AND coalesce(to_json(s.*) ->> 'invalidation_reason', '') = ''
        AND EXISTS (SELECT FROM pg_publication WHERE pubname = $1),
      confirmed_flush_lsn - '0/0', pg_current_wal_lsn() - restart_lsn
      FROM pg_replication_slots s WHERE slot_name = $1)",
                                            {name_}));
  if (rows.empty()) return State{};
  const auto& row = rows.front();
  return State{row[0] == "t" && !row[1].empty(), number_in<std::uint64_t>(row[1]), number_in<std::int64_t>(row[2])};
}

Status PostgresSlot::publish(const TableShape& shape) {
  // Each partition reports under its own name, with its own columns, replica identity and TRUNCATE. Version 18 refuses
  // UPDATE if the replica identity has a generated column that is not published.
  std::string options = "publish = 'insert, update, delete, truncate', publish_via_partition_root = false";
  if (PQserverVersion(database_.get()) >= 180000) options += ", publish_generated_columns = stored";
  const auto rows =
      TAKE(database_.rows(R"(SELECT pubinsert AND pubupdate AND pubdelete AND pubtruncate AND NOT pubviaroot
      AND coalesce(to_json(p.*) ->> 'pubgencols', 's') = 's', prrelid::regclass
      FROM pg_publication p LEFT JOIN pg_publication_rel ON prpubid = p.oid WHERE pubname = $1)",
                          {name_}));
  std::set<std::string> missing;
  for (const Member* member : to_publish(shape)) missing.insert(member->name);
  std::string sql;
  if (rows.empty())
    sql = fmt::format("CREATE PUBLICATION {0} WITH ({1}); COMMENT ON PUBLICATION {0} IS {2};", name_, options,
                      database_.literal(encode(Checkpoint{})));
  else if (rows.front()[0] != "t")
    sql = fmt::format("ALTER PUBLICATION {} SET ({});", name_, options);
  for (const auto& row : rows)
    if (!row[1].empty() && missing.erase(row[1]) == 0)
      sql += fmt::format("ALTER PUBLICATION {} DROP TABLE ONLY {};", name_, row[1]);
  for (const std::string& table : missing) sql += fmt::format("ALTER PUBLICATION {} ADD TABLE ONLY {};", name_, table);
  if (!sql.empty()) TRY(database_.run(sql));
  return Ok{};
}

Status PostgresSlot::withdraw(const Member& member) {
  const auto publishes = TAKE(database_.value(R"(SELECT pubupdate OR pubdelete
      FROM pg_publication p JOIN pg_publication_rel ON prpubid = p.oid WHERE pubname = $1
      AND (prrelid = $2::oid OR prrelid IN (SELECT pg_partition_ancestors($2::oid))))",
                                              {name_, std::to_string(member.oid)}));
  if (publishes != "t") return Ok{};
  TRY(database_.run(fmt::format("ALTER PUBLICATION {} SET (publish = 'insert, truncate')", name_)));
  LOG(warning, "publication {}: {} has no usable replica identity; not publishing UPDATE and DELETE until it has one",
      name_, member.name);
  return Ok{};
}

Status PostgresSlot::create_slot() {
  LOG(info, "creating replication slot {}, which waits for the end of all transactions that write now", name_);
  TRY(database_.run("BEGIN; SET LOCAL statement_timeout = 0; SET LOCAL lock_timeout = 0"));
  TRY(database_.run("SELECT pg_create_logical_replication_slot($1, 'pgoutput')", {name_}));
  TRY(database_.run("COMMIT"));
  LOG(info, "created replication slot {}", name_);
  return Ok{};
}

Status PostgresSlot::drop_slot() {
  TRY(database_.run(R"(SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots
      WHERE slot_name = $1 AND database = current_database())",
                    {name_}));
  return Ok{};
}

Result<bool> PostgresSlot::remove() {
  const auto found = TAKE(database_.value(R"(SELECT 1 FROM pg_publication WHERE pubname = $1 UNION
      SELECT 1 FROM pg_replication_slots WHERE slot_name = $1 AND database = current_database())",
                                          {name_}));
  TRY(drop_slot());
  TRY(database_.run("DROP PUBLICATION IF EXISTS " + name_));
  return !found.empty();
}

Result<Checkpoint> PostgresSlot::load(const TableShape& shape) {
  const auto comment = TAKE(
      database_.value("SELECT obj_description(oid, 'pg_publication') FROM pg_publication WHERE pubname = $1", {name_}));
  if (auto decoded = decode_checkpoint(comment)) return std::move(*decoded);
  // Version 1: the MD5 of the columns, a space, and the origin.
  constexpr std::size_t md5_size = 32;
  Checkpoint checkpoint;
  if (comment.find(' ') != md5_size) return checkpoint;
  const auto columns = TAKE(database_.value(R"(SELECT
      md5(string_agg(attname || ' ' || format_type(atttypid, atttypmod), ',' ORDER BY attnum))
      FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped)",
                                            {std::to_string(shape.root().oid)}));
  checkpoint.phase = Checkpoint::Phase::stale;
  checkpoint.origin = comment.substr(md5_size + 1);
  if (comment.starts_with(columns)) checkpoint.fingerprint.columns = shape.fingerprint.columns;
  return checkpoint;
}

Status PostgresSlot::save(const Checkpoint& checkpoint) {
  TRY(database_.run(fmt::format("COMMENT ON PUBLICATION {} IS {}", name_, database_.literal(encode(checkpoint)))));
  return Ok{};
}

}  // namespace edgelog::connect
