#include "lake/parquet/thrift.h"

#include <algorithm>

#include "common/base/assert.h"

namespace edgelog::lake::thrift {
namespace {

constexpr int depth_max = 10;
constexpr std::size_t long_list = 15;

}  // namespace

Struct& Struct::begin(int id, Kind kind) {
  ASSERT(id > last_id_ && id - last_id_ < 16);
  fields_ += static_cast<char>((id - last_id_) * 16 + kind);
  last_id_ = id;
  return *this;
}

Struct& Struct::int32(int id, std::int64_t value) {
  put_signed(begin(id, i32).fields_, value);
  return *this;
}

Struct& Struct::int64(int id, std::int64_t value) {
  put_signed(begin(id, i64).fields_, value);
  return *this;
}

Struct& Struct::text(int id, std::string_view value) {
  put_unsigned(begin(id, binary).fields_, value.size());
  fields_ += value;
  return *this;
}

Struct& Struct::nested(int id, const Struct& value) {
  begin(id, structure).fields_ += value.bytes();
  return *this;
}

Struct& Struct::items(int id, Kind kind, std::size_t count, std::string_view items) {
  begin(id, list).fields_ += static_cast<char>(std::min(count, long_list) * 16 + kind);
  if (count >= long_list) put_unsigned(fields_, count);
  fields_ += items;
  return *this;
}

void Field::read_struct(Cursor& from, const Visit& visit, int depth) {
  for (int id = 0; from.expect(depth < depth_max && id < 1000);) {
    const int head = from.little<std::uint8_t>();
    if (head == 0 || !from.expect(head >= 16)) return;
    id += head / 16;
    Field field(from, id, head % 16, depth);
    visit(field);
    if (!field.used_) field.skip();
  }
}

std::int64_t Field::integer() {
  used_ = true;
  from_.expect(kind_ == i32 || kind_ == i64);
  return from_.take_signed();
}

std::string_view Field::text() {
  used_ = true;
  from_.expect(kind_ == binary);
  return from_.take(from_.take_unsigned());
}

void Field::nested(const Visit& visit) {
  used_ = true;
  if (from_.expect(kind_ == structure)) read_struct(from_, visit, depth_ + 1);
}

// Afterwards the kind is that of the items.
std::uint64_t Field::begin_list() {
  from_.expect(kind_ == list);
  const auto head = from_.little<std::uint8_t>();
  kind_ = head % 16;
  const std::uint64_t count = head / 16U == long_list ? from_.take_unsigned() : head / 16U;
  return from_.expect(count <= from_.rest().size() && kind_ != list) ? count : 0;
}

void Field::each(const std::function<void()>& begin, const Visit& visit) {
  used_ = true;
  for (std::uint64_t left = begin_list(); left > 0 && from_.sound(); --left) {
    begin();
    nested(visit);
  }
}

void Field::skip() {
  switch (kind_) {
    case yes:
    case no: break;
    case binary: text(); break;
    case structure: nested([](Field&) {}); break;
    case list:
      for (std::uint64_t left = begin_list(); left > 0 && from_.expect(kind_ > no); --left) skip();
      break;
    default: integer();
  }
}

}  // namespace edgelog::lake::thrift
