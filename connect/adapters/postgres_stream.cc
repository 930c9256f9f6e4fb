#include "connect/adapters/postgres_stream.h"

#include <fmt/format.h>
#include <poll.h>

#include <algorithm>
#include <array>

#include "common/base/bytes.h"

namespace edgelog::connect {

Result<std::string> PostgresStream::origin() {
  TRY(connection_.connect(true));
  const auto system = TAKE(connection_.run("IDENTIFY_SYSTEM"));
  return fmt::format("{}.{}", PQgetvalue(system.get(), 0, 0), PQgetvalue(system.get(), 0, 1));
}

Status PostgresStream::start(const std::string& slot, std::uint64_t confirmed) {
  constexpr int busy_tries = 50, busy_ms = 200;
  TRY(connection_.connect(true));
  TRY(connection_.run("SET statement_timeout = 0"));
  if (code_page_.has_gaps()) TRY(connection_.run("SET client_encoding = SQL_ASCII"));
  const std::string sql =
      fmt::format("START_REPLICATION SLOT {0} LOGICAL 0/0 (proto_version '1', publication_names '{0}')", slot);
  for (int tries = 0;; ++tries) {
    std::string state;
    const auto result = connection_.run(sql, &state);
    if (result) break;
    // 55006: the server has not noticed yet that the previous reader is gone.
    if (state != "55006" || tries == busy_tries) return result.error();
    ::poll(nullptr, 0, busy_ms);
  }
  started_ = true;
  inside_ = false;
  end_ = confirmed_ = std::max(confirmed_, confirmed);
  return Ok{};
}

void PostgresStream::stop() {
  connection_.disconnect();
  started_ = false;
}

Error PostgresStream::ended(const PGresult* result) const {
  return Error{Code::io, "database: replication ended: " + connection_.message(result)};
}

Result<std::optional<pgoutput::Message>> PostgresStream::next(Duration wait) {
  // The rest of a transaction is on its way. Without this, a batch would be one socket buffer.
  if (inside_) wait = std::max(wait, milliseconds(10));
  char* buffer = nullptr;
  int size = 0;
  while ((size = PQgetCopyData(connection_.get(), &buffer, 1)) == 0) {
    pollfd readable{PQsocket(connection_.get()), POLLIN, 0};
    const bool ready = ::poll(&readable, 1, static_cast<int>(to_millis(wait))) > 0;
    if (PQconsumeInput(connection_.get()) == 0) return ended();
    if (!ready) return std::optional<pgoutput::Message>();
  }
  if (size < 0) return ended(PostgresResult(size == -1 ? PQgetResult(connection_.get()) : nullptr).get());
  buffers_.emplace_back(buffer);
  held_bytes_ += static_cast<std::size_t>(size);
  return decode({buffer, static_cast<std::size_t>(size)});
}

// XLogData: start, end, time, data. Keepalive: end, time, whether an answer is wanted.
Result<std::optional<pgoutput::Message>> PostgresStream::decode(std::string_view bytes) {
  if (bytes[0] == 'k' && bytes.size() >= 18) {
    // This moves the slot while only other tables are written.
    if (!inside_) end_ = std::max(end_, load_big<std::uint64_t>(as_bytes(bytes).data() + 1));
    if (bytes[17] != 0) TRY(report(false));
  }
  if (bytes[0] != 'w' || bytes.size() < 25) return std::optional<pgoutput::Message>(pgoutput::Other{});
  auto message = TAKE(pgoutput::decode(bytes.substr(25)));
  if (code_page_.has_gaps()) convert(message);
  if (std::holds_alternative<pgoutput::Begin>(message)) inside_ = true;
  if (const auto* commit = std::get_if<pgoutput::Commit>(&message)) {
    end_ = std::max(end_, commit->end);
    inside_ = false;
  }
  return std::optional(std::move(message));
}

void PostgresStream::convert(pgoutput::Message& message) {
  if (auto* relation = std::get_if<pgoutput::Relation>(&message)) {
    relation->name = code_page_.to_utf8(relation->name);
    for (auto& column : relation->columns) column.name = code_page_.to_utf8(column.name);
  } else if (auto* change = std::get_if<pgoutput::Change>(&message)) {
    for (pgoutput::Tuple* tuple : {&change->before, &change->after})
      for (pgoutput::Field& field : *tuple) field.text = converted_.emplace_back(code_page_.to_utf8(field.text));
  }
}

void PostgresStream::release() {
  converted_.clear();
  buffers_.clear();
  held_bytes_ = 0;
}

Status PostgresStream::confirm() {
  if (end_ == confirmed_) return Ok{};
  confirmed_ = end_;
  return report(false);
}

Status PostgresStream::report(bool ask) {
  if (!started_) return Ok{};
  // Standby status update: written, flushed, applied, time, whether an answer is wanted.
  std::array<std::byte, 34> update{std::byte{'r'}};
  for (const std::size_t at : {1U, 9U, 17U}) store_big(update.data() + at, confirmed_);
  update.back() = static_cast<std::byte>(ask);
  if (PQputCopyData(connection_.get(), reinterpret_cast<const char*>(update.data()), update.size()) != 1 ||
      PQflush(connection_.get()) < 0)
    return ended();
  return Ok{};
}

}  // namespace edgelog::connect
