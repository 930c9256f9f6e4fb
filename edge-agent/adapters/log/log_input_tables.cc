#include "edge-agent/adapters/log/log_input_tables.h"

#include <fmt/format.h>

#include "common/base/log.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t receipt_key_bytes = 8, receipt_bytes = 12;

// Calls `use` for each row whose checksum fits. Its `columns` are numbered from 1.
template <class Use>
Status each_intact_row(Database& database, const char* table, const char* columns, Use use) {
  auto exists =
      TAKE(database.pragma(fmt::format("SELECT count(*) FROM sqlite_master WHERE name = '{}'", table).c_str()));
  if (exists == 0) return Ok{};
  auto select =
      TAKE(database.prepare(fmt::format("SELECT crc = row_crc({0}), {0} FROM {1} ORDER BY 2", columns, table)));
  while (true) {
    auto row = TAKE(select.step());
    if (!row) return Ok{};
    if (select.integer(0) != 0)
      use(select);
    else
      LOG(warning, "local log: skipping a damaged row of the table {}", table);
  }
}

// The row's columns are `next` and `hashes`.
void add_receipts(const Statement& row, ReceiptRows& out) {
  out.end = row.integer(1);
  for (Bytes rest = row.blob(2); rest.size() >= receipt_bytes; rest = rest.subspan(receipt_bytes))
    out.receipts.push_back({load_big<std::uint64_t>(rest.data()), load_big<std::uint32_t>(&rest[receipt_key_bytes])});
}

}  // namespace

// A statement is prepared at its first use, since its table may not exist before that.
template <class... Values>
Status InputTables::run(const char* sql, Values... values) {
  Statement& statement = prepared_[sql];
  if (statement.handle() == nullptr) {
    auto fresh = TAKE(database_.prepare(sql));
    statement = std::move(fresh);
  }
  [[maybe_unused]] int index = 0;
  (statement.bind(++index, values), ...);
  return statement.run();
}

Status InputTables::write_identities(std::string_view input, const PutReceipts& op, Bytes hashes) {
  TRY(
      run("CREATE TABLE IF NOT EXISTS identities (input TEXT, next INTEGER, hashes BLOB, crc INTEGER, "
          "PRIMARY KEY (input, next))"));
  TRY(run("DELETE FROM identities WHERE input = ?1 AND next <= ?2", input, op.keep_from));
  return run("INSERT OR REPLACE INTO identities VALUES (?1, ?2, ?3, row_crc(?2, ?3, ?1))", input, op.end, hashes);
}

Status InputTables::write_receipts(const PutReceipts& op) {
  Buffer hashes(op.receipts.size() * receipt_bytes);
  for (std::size_t i = 0; i < op.receipts.size(); ++i) {
    store_big(&hashes[i * receipt_bytes], op.receipts[i].key);
    store_big(&hashes[i * receipt_bytes + receipt_key_bytes], op.receipts[i].content);
  }
  if (op.input) return write_identities(*op.input, op, Bytes(hashes));
  TRY(run("CREATE TABLE IF NOT EXISTS receipts (next INTEGER PRIMARY KEY, hashes BLOB, crc INTEGER)"));
  TRY(run("DELETE FROM receipts WHERE next <= ?1", op.keep_from));
  return run("INSERT OR REPLACE INTO receipts VALUES (?1, ?2, row_crc(?1, ?2))", op.end, Bytes(hashes));
}

Status InputTables::write_birth(const BirthRow& row) {
  const std::string_view input = row.input, node = row.node, device = row.device;
  TRY(
      run("CREATE TABLE IF NOT EXISTS births (input TEXT, node TEXT, device TEXT, metrics BLOB, "
          "crc INTEGER, PRIMARY KEY (input, node, device))"));
  TRY(run("DELETE FROM births WHERE input = ?1 AND node = ?2 AND ?3 IN (device, '')", input, node, device));
  if (row.metrics.empty()) return Ok{};
  return run("INSERT INTO births VALUES (?1, ?2, ?3, ?4, row_crc(?1, ?2, ?3, ?4))", input, node, device,
             as_bytes(row.metrics));
}

Status InputTables::write_notes(const NotesRow& row) {
  const std::string_view input = row.input;
  TRY(run("CREATE TABLE IF NOT EXISTS notes (id INTEGER PRIMARY KEY, input TEXT, entries BLOB, crc INTEGER)"));
  if (row.replaces) TRY(run("DELETE FROM notes WHERE input = ?1", input));
  if (row.entries.empty()) return Ok{};
  return run("INSERT INTO notes SELECT n, ?1, ?2, row_crc(n, ?1, ?2) FROM (SELECT ifnull(max(id), 0) + 1 n FROM notes)",
             input, as_bytes(row.entries));
}

Status read_input_tables(Database& database, Persisted& out) {
  const auto add_requests = [&](const Statement& row) { add_receipts(row, out.requests); };
  const auto add_identities = [&](const Statement& row) {
    add_receipts(row, out.identities[std::string(row.text(3))]);
  };
  TRY(each_intact_row(database, "receipts", "next, hashes", add_requests));
  TRY(each_intact_row(database, "identities", "next, hashes, input", add_identities));
  const auto add_notes = [&](const Statement& row) {
    out.of_inputs.notes.push_back({std::string(row.text(2)), std::string(as_text(row.blob(3)))});
  };
  TRY(each_intact_row(database, "notes", "id, input, entries", add_notes));
  return each_intact_row(database, "births", "input, node, device, metrics", [&](const Statement& row) {
    out.of_inputs.births.push_back({std::string(row.text(1)), std::string(row.text(2)), std::string(row.text(3)),
                                    std::string(as_text(row.blob(4)))});
  });
}

}  // namespace edgelog::agent
