#include "connect/core/pgoutput.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/bytes.h"

namespace edgelog::connect::pgoutput {
namespace {

// Reads from the front; after the end everything is zero and `good` is false.
class Cursor {
 public:
  explicit Cursor(std::string_view bytes) : rest_(bytes) {}

  template <class T>
  T integer() {
    const std::string_view part = take(sizeof(T));
    return part.size() == sizeof(T) ? load_big<T>(as_bytes(part).data()) : T{};
  }
  std::string_view take(std::size_t size) {
    if (size > rest_.size()) {
      fail();
      return {};
    }
    const std::string_view part = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return part;
  }
  std::string_view string() {
    const std::string_view part = take(std::min(rest_.find('\0'), rest_.size()));
    take(1);
    return part;
  }
  void fail() {
    good_ = false;
    rest_ = {};
  }
  bool good() const { return good_; }
  bool done() const { return rest_.empty(); }

 private:
  std::string_view rest_;
  bool good_ = true;
};

Tuple read_tuple(Cursor& from) {
  Tuple tuple;
  const int count = from.integer<std::int16_t>();
  for (int i = 0; i < count && from.good(); ++i) {
    switch (from.integer<char>()) {
      case 'u': tuple.push_back({Field::Kind::unchanged}); break;
      case 't': tuple.push_back({Field::Kind::text, from.take(from.integer<std::uint32_t>())}); break;
      default: tuple.push_back({}); break;
    }
  }
  return tuple;
}

Relation read_relation(Cursor& from) {
  Relation relation;
  relation.id = from.integer<std::uint32_t>();
  relation.schema = from.string();
  relation.name = from.string();
  from.take(1);  // replica identity
  const int count = from.integer<std::int16_t>();
  for (int i = 0; i < count && from.good(); ++i) {
    ColumnShape column;
    column.identity = (from.integer<std::uint8_t>() & 1) != 0;
    column.name = from.string();
    column.type = from.integer<std::uint32_t>();
    column.modifier = from.integer<std::int32_t>();
    relation.columns.push_back(std::move(column));
  }
  return relation;
}

// Insert: N. Delete: K or O, the row's identity or all of it. Update: one of these where the identity changed, then N.
Change read_change(char type, Cursor& from) {
  Change change;
  change.inserted = type == 'I';
  change.relation = from.integer<std::uint32_t>();
  while (!from.done()) {
    Tuple& tuple = from.integer<char>() == 'N' ? change.after : change.before;
    tuple = read_tuple(from);
  }
  if (change.after.empty() != (type == 'D')) from.fail();
  return change;
}

Message read_message(char type, Cursor& from) {
  switch (type) {
    case 'B': {
      const auto commit = from.integer<std::uint64_t>();
      from.take(8);  // time
      return Begin{commit, from.integer<std::uint32_t>()};
    }
    case 'C': {
      from.take(1 + 8);  // flags, position of the commit
      return Commit{from.integer<std::uint64_t>()};
    }
    case 'R': return read_relation(from);
    case 'I':
    case 'U':
    case 'D': return read_change(type, from);
    case 'T': {
      Truncate truncate;
      const auto count = from.integer<std::uint32_t>();
      from.take(1);  // CASCADE, RESTART IDENTITY
      for (std::uint32_t i = 0; i < count && from.good(); ++i)
        truncate.relations.push_back(from.integer<std::uint32_t>());
      return truncate;
    }
    default: return Other{};
  }
}

}  // namespace

Result<Message> decode(std::string_view bytes) {
  Cursor from(bytes);
  const char type = from.integer<char>();
  Message message = read_message(type, from);
  if (!from.good())
    return Error{Code::corrupt, fmt::format("replication message of type {:#04x} ends after {} bytes",
                                            static_cast<unsigned char>(type), bytes.size())};
  return message;
}

}  // namespace edgelog::connect::pgoutput
