#pragma once
// The values of a row, packed into bytes: a tag, then eight bytes for a number, or length and bytes for a text. They
// never leave the process, so they have its byte order.
#include <array>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace edgelog::streams {

template <class T>
void pack(std::string& to, const T& value) {
  to.append(reinterpret_cast<const char*>(&value), sizeof value);
}

inline void pack_text(std::string& to, std::string_view text) {
  pack(to, static_cast<std::uint32_t>(text.size()));
  to += text;
}

template <class T>
T unpack(std::string_view& from) {
  T value;
  std::memcpy(&value, from.data(), sizeof value);
  from.remove_prefix(sizeof value);
  return value;
}

inline std::string_view unpack_text(std::string_view& from) {
  const auto size = unpack<std::uint32_t>(from);
  const std::string_view text(from.data(), size);
  from.remove_prefix(size);
  return text;
}

struct Cell {
  enum Tag : char { is_null, is_integer, is_real, is_text };
  Tag tag = is_null;
  std::int64_t integer = 0;
  double real = 0;
  std::string_view text = {};
};

template <class Number>
void add_tagged(std::string& row, Cell::Tag tag, Number number) {
  std::array<char, 1 + sizeof number> bytes{tag};
  std::memcpy(&bytes[1], &number, sizeof number);
  row.append(bytes.data(), bytes.size());
}

inline void add_cell(std::string& row, std::int64_t integer) { add_tagged(row, Cell::is_integer, integer); }
inline void add_cell(std::string& row, double real) { add_tagged(row, Cell::is_real, real); }
inline void add_cell(std::string& row, std::string_view text) { pack_text(row += Cell::is_text, text); }

// Sets only the members that the tag calls for.
inline void take_cell(std::string_view& row, Cell& cell) {
  cell.tag = unpack<Cell::Tag>(row);
  if (cell.tag == Cell::is_integer) cell.integer = unpack<std::int64_t>(row);
  if (cell.tag == Cell::is_real) cell.real = unpack<double>(row);
  if (cell.tag == Cell::is_text) cell.text = unpack_text(row);
}

inline Cell take_cell(std::string_view& row) {
  Cell cell;
  take_cell(row, cell);
  return cell;
}

// A record with the fields that its query reads. The first cell is the event time.
struct Row {
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::string_view key, cells;
};

// Grows `to` only once, because each append is a call into the library.
inline void pack_row(std::string& to, const Row& row) {
  const auto key_size = static_cast<std::uint32_t>(row.key.size());
  const auto cells_size = static_cast<std::uint32_t>(row.cells.size());
  const std::size_t before = to.size();
  to.resize(before + sizeof row.partition + sizeof row.offset + sizeof key_size + sizeof cells_size + key_size +
            cells_size);
  char* at = to.data() + before;
  const auto put = [&](const auto& value) {
    at = static_cast<char*>(std::memcpy(at, &value, sizeof value)) + sizeof value;
  };
  put(row.partition);
  put(row.offset);
  put(key_size);
  at += row.key.copy(at, key_size);
  put(cells_size);
  row.cells.copy(at, cells_size);
}

inline Row unpack_row(std::string_view& from) {
  return {unpack<std::int32_t>(from), unpack<std::int64_t>(from), unpack_text(from), unpack_text(from)};
}

}  // namespace edgelog::streams
