#pragma once
// As much of Thrift's compact protocol as Parquet's headers and footer need. The source is
// https://github.com/apache/thrift/blob/master/doc/specs/thrift-compact-protocol.md.
#include <functional>
#include <string>
#include <vector>

#include "lake/parquet/bytes.h"

namespace edgelog::lake::thrift {

enum Kind : std::uint8_t { yes = 1, no = 2, i32 = 5, i64 = 6, binary = 8, list = 9, structure = 12 };

// Builds one structure. Give it the fields in the rising order of their ids.
class Struct {
 public:
  Struct& flag(int id) { return begin(id, yes); }
  Struct& int32(int id, std::int64_t value);
  Struct& int64(int id, std::int64_t value);
  Struct& text(int id, std::string_view value);
  Struct& nested(int id, const Struct& value);
  // `items` are encoded one after the other.
  Struct& items(int id, Kind kind, std::size_t count, std::string_view items);
  std::string bytes() const { return fields_ + '\0'; }

 private:
  Struct& begin(int id, Kind kind);

  std::string fields_;
  int last_id_ = 0;
};

// One field of a structure that is being read. What its visitor leaves alone is skipped.
class Field {
 public:
  using Visit = std::function<void(Field&)>;
  static void read_struct(Cursor& from, const Visit& visit, int depth = 0);

  int id() const { return id_; }
  std::int64_t integer();
  std::string_view text();
  void nested(const Visit& visit);
  // For a list of structures. `begin` is called before the fields of each.
  void each(const std::function<void()>& begin, const Visit& visit);

 private:
  Field(Cursor& from, int id, int kind, int depth) : from_(from), id_(id), kind_(kind), depth_(depth) {}
  std::uint64_t begin_list();
  void skip();

  Cursor& from_;
  int id_, kind_, depth_;
  bool used_ = false;
};

}  // namespace edgelog::lake::thrift
