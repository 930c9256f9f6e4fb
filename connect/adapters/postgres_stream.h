#pragma once
// PostgreSQL's streaming replication protocol for one logical slot. One thread.
// Source: https://www.postgresql.org/docs/current/protocol-replication.html
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"
#include "connect/adapters/postgres.h"
#include "connect/adapters/postgres_encoding.h"
#include "connect/core/pgoutput.h"

namespace edgelog::connect {

class PostgresStream {
 public:
  PostgresStream(PostgresSettings database, const CodePage& code_page)
      : connection_(std::move(database)), code_page_(code_page) {}

  // System and timeline.
  Result<std::string> origin();
  bool started() const { return started_; }
  // The server sends every transaction that commits at or after `confirmed`.
  Status start(const std::string& slot, std::uint64_t confirmed);
  void stop();

  // Nothing if no message comes within `wait`. Its texts are valid until release().
  Result<std::optional<pgoutput::Message>> next(Duration wait);
  void release();
  std::size_t held_bytes() const { return held_bytes_; }
  // next() has returned every transaction that commits before this.
  std::uint64_t end() const { return end_; }

  // Lets the server forget everything before end().
  Status confirm();
  // Repeats the last confirmation. `ask`: the server answers with its position.
  Status report(bool ask);

 private:
  struct FreeCopied {
    void operator()(char* bytes) const { PQfreemem(bytes); }
  };
  Result<std::optional<pgoutput::Message>> decode(std::string_view bytes);
  void convert(pgoutput::Message& message);
  Error ended(const PGresult* result = nullptr) const;

  Postgres connection_;
  const CodePage& code_page_;
  bool started_ = false;
  bool inside_ = false;  // a transaction has begun and not ended
  std::uint64_t end_ = 0, confirmed_ = 0;
  std::vector<std::unique_ptr<char, FreeCopied>> buffers_;
  std::deque<std::string> converted_;
  std::size_t held_bytes_ = 0;
};

}  // namespace edgelog::connect
