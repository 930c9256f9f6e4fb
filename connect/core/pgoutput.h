#pragma once
// PostgreSQL's logical replication messages, version 1: transactions arrive whole, in the order of their commits.
// Source: https://www.postgresql.org/docs/current/protocol-logicalrep-message-formats.html
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/base/result.h"

namespace edgelog::connect::pgoutput {

struct ColumnShape {
  std::string name;
  std::uint32_t type = 0;      // pg_type.oid
  std::int32_t modifier = -1;  // pg_attribute.atttypmod
  bool identity = false;       // logged for the old row
  bool operator==(const ColumnShape&) const = default;
};

struct Begin {
  std::uint64_t commit = 0;  // position of the commit in the WAL: transactions arrive in this order
  std::uint32_t xid = 0;
};
struct Commit {
  std::uint64_t end = 0;  // once this is confirmed, the transaction is not sent again
};
struct Relation {
  std::uint32_t id = 0;
  std::string schema, name;
  std::vector<ColumnShape> columns;
};

struct Field {
  enum class Kind : unsigned char { null, text, unchanged } kind = Kind::null;  // unchanged: a large value, not sent
  std::string_view text = {};
};
using Tuple = std::vector<Field>;

struct Change {
  std::uint32_t relation = 0;
  Tuple before;  // empty, or the replica identity's columns; all others are null then, unless the identity is FULL
  Tuple after;   // empty: deleted
  bool inserted = false;
};
struct Truncate {
  std::vector<std::uint32_t> relations;
};
struct Other {};  // types, origins, messages: nothing of them reaches a topic

using Message = std::variant<Begin, Commit, Relation, Change, Truncate, Other>;

// Texts are views into `bytes`. Code::corrupt where it ends early.
Result<Message> decode(std::string_view bytes);

}  // namespace edgelog::connect::pgoutput
