#include "lake/parquet/reader.h"

#include <zstd.h>

#include <algorithm>
#include <memory>
#include <numeric>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "lake/parquet/encodings.h"
#include "lake/parquet/format.h"
#include "lake/parquet/thrift.h"
#include "lake/rows/fixed_columns.h"
#include "lake/rows/order.h"

namespace edgelog::lake::parquet {
namespace {

using thrift::Field;

constexpr std::size_t trailer_bytes = 8;

Error damaged(std::string_view part) { return {Code::corrupt, "damaged Parquet " + std::string(part)}; }

struct Page {
  std::int64_t type = -1, encoding = -1;
  std::uint64_t count = 0;
  std::string body;
};

// Making a context takes longer than unpacking a small page.
ZSTD_DCtx* decompressor() {
  thread_local const std::unique_ptr<ZSTD_DCtx, std::size_t (*)(ZSTD_DCtx*)> context(ZSTD_createDCtx(), ZSTD_freeDCtx);
  return context.get();
}

Page take_page(Cursor& from, std::size_t bytes_max) {
  Page page;
  std::uint64_t plain_size = 0, packed_size = 0;
  Field::read_struct(from, [&](Field& field) {
    if (field.id() == 1) page.type = field.integer();
    if (field.id() == 2) plain_size = static_cast<std::uint64_t>(field.integer());
    if (field.id() == 3) packed_size = static_cast<std::uint64_t>(field.integer());
    if (field.id() != 5 && field.id() != 7) return;
    field.nested([&](Field& detail) {
      if (detail.id() == 1) page.count = static_cast<std::uint64_t>(detail.integer());
      if (detail.id() == 2) page.encoding = detail.integer();
    });
  });
  const std::string_view packed = from.take(packed_size);
  if (!from.expect(page.count <= group_rows_max && plain_size <= bytes_max &&
                   ZSTD_getFrameContentSize(packed.data(), packed.size()) == plain_size))
    return {};
  page.body.resize(plain_size);
  from.expect(ZSTD_decompressDCtx(decompressor(), page.body.data(), plain_size, packed.data(), packed.size()) ==
              plain_size);
  return page;
}

void take_plain(Cursor& from, Type type, std::span<std::int64_t> values, Dictionary& texts) {
  if (type == Type::boolean) return take_packed(from, values, 1);
  for (std::int64_t& value : values)
    value = holds_bytes(type) ? texts.add(from.take(from.little<std::uint32_t>())) : from.little<std::int64_t>();
}

// Unlike std::iota, blocks of a fixed size become vector instructions at -O2.
void count_up(std::span<std::uint32_t> rows, std::uint32_t next) {
  constexpr std::uint32_t block = 8;
  for (; rows.size() >= block; rows = rows.subspan(block), next += block)
    for (std::uint32_t i = 0; i < block; ++i) rows[i] = next + i;
  std::iota(rows.begin(), rows.end(), next);
}

// Appends the rows that have a cell. Mostly none or all have one, which one run says.
void take_presence(Cursor& runs, Span span, std::vector<std::uint32_t>& present) {
  if (Cursor run = runs; run.take_unsigned() == span.size() * 2 && run.take(1) == std::string_view("\0", 1)) return;
  if (Cursor run = runs; run.take_unsigned() == span.size() * 2 && run.take(1) == "\1") {
    present.resize(present.size() + span.size());
    return count_up(std::span(present).last(span.size()), static_cast<std::uint32_t>(span.from));
  }
  std::vector<std::int64_t> levels(span.size());
  take_runs(runs, levels, 1);
  for (std::size_t row = 0; row < levels.size(); ++row)
    if (levels[row] != 0) present.push_back(static_cast<std::uint32_t>(span.from + row));
}

// The chunk holds the rows from `first_row` on.
void take_chunk(Cursor& from, Type type, const Group& group, std::size_t first_row, Cells& cells,
                std::size_t bytes_max) {
  Page page = take_page(from, bytes_max);
  std::vector<std::int64_t> dictionary;
  if (page.type == dictionary_page) {
    Cursor entries(page.body);
    dictionary.resize(page.count);
    take_plain(entries, type, dictionary, cells.texts);
    from.expect(entries.sound() && entries.rest().empty());
    page = take_page(from, bytes_max);
  }
  if (!from.expect(page.type == data_page && page.count == group.rows)) return;
  Cursor body(page.body), runs(body.take(body.little<std::uint32_t>()));
  const std::size_t before = cells.rows.size();
  take_presence(runs, {first_row, first_row + group.rows}, cells.rows);
  cells.values.resize(cells.rows.size());
  const auto values = std::span(cells.values).subspan(before);
  if (page.encoding == rle_dictionary)
    take_indexed_runs(body, values, body.little<std::uint8_t>(), dictionary);
  else if (page.encoding == delta_binary_packed && physical_of(type) == physical_int64)
    take_deltas(body, values);
  else if (body.expect(page.encoding == plain))
    take_plain(body, type, values, cells.texts);
  from.expect(runs.sound() && body.sound() && body.rest().empty());
}

void take_statistic(Field& field, Chunk& chunk) {
  if (field.id() == 3) chunk.nulls = static_cast<std::size_t>(field.integer());
  if (field.id() == 5) chunk.bounds.emplace("", field.text());
  if (field.id() == 6 && chunk.bounds) chunk.bounds->first = field.text();
}

void take_chunk_detail(Field& detail, Chunk& chunk) {
  if (detail.id() == 7) chunk.bytes = static_cast<std::uint64_t>(detail.integer());
  if (detail.id() == 12) detail.nested([&](Field& field) { take_statistic(field, chunk); });
}

void take_group_field(Field& field, Group& group) {
  if (field.id() == 3) group.rows = static_cast<std::size_t>(field.integer());
  if (field.id() != 1) return;
  field.each([&] { group.chunks.emplace_back(); },
             [&](Field& chunk) {
               if (chunk.id() == 3)
                 chunk.nested([&](Field& detail) { take_chunk_detail(detail, group.chunks.back()); });
             });
}

// A row group's chunks follow each other from `offset` on, so their sizes add up to its own. False if it is damaged.
bool place_group(Group& group, const std::vector<std::size_t>& used, std::uint64_t offset) {
  if (group.chunks.size() != used.size() || group.rows == 0 || group.rows > group_rows_max) return false;
  group.offset = offset;
  for (std::size_t i = 0; i < used.size(); ++i) {
    Chunk& chunk = group.chunks[i];
    if (chunk.bytes == 0 || chunk.bytes > UINT32_MAX) return false;
    chunk.column = used[i];
    chunk.offset = offset + group.bytes;
    group.bytes += chunk.bytes;
  }
  std::erase_if(group.chunks, [&](const Chunk& chunk) { return chunk.nulls == group.rows; });
  group.chunks.shrink_to_fit();
  return group.bytes <= UINT32_MAX;
}

Type type_of(std::int64_t physical, std::int64_t converted) {
  if (physical == physical_bytes) return converted == converted_utf8 ? Type::text : Type::binary;
  if (physical == physical_int64) return converted == converted_timestamp_micros ? Type::time : Type::integer;
  return physical == physical_double ? Type::number : Type::boolean;
}

void apply_fields(std::string_view lines, Columns& columns) {
  for (const std::string& whole_line : text::split(lines, '\n')) {
    std::string_view line = whole_line;
    const std::size_t index = text::number_in<std::size_t>(text::take_until(line, ' ')) - 1;
    const std::string_view kind = text::take_until(line, ' ');
    if (index >= columns.size() || columns[index].dropped()) continue;
    columns[index].field = line;
    columns[index].nested = kind == "n";
    if (kind == "j" && columns[index].type == Type::text) columns[index].type = Type::json;
  }
}

}  // namespace

const Chunk* Group::chunk(std::size_t column) const {
  const auto found = std::ranges::lower_bound(chunks, column, {}, &Chunk::column);
  return found != chunks.end() && found->column == column ? &*found : nullptr;
}

bool Group::has_nulls(std::size_t column) const {
  const Chunk* const found = chunk(column);
  return found == nullptr || found->nulls > 0;
}

std::pair<std::int64_t, std::int64_t> Group::span_of(std::size_t column) const {
  const Chunk* const found = chunk(column);
  if (found == nullptr || !found->bounds) return {INT64_MIN, INT64_MAX};
  return {Cursor(found->bounds->first).little<std::int64_t>(), Cursor(found->bounds->second).little<std::int64_t>()};
}

Result<Columns> read_columns(std::string_view tail) {
  constexpr std::size_t columns_max = 1 << 16;
  const auto size = footer_bytes(tail);
  if (!size || *size > tail.size()) return damaged("footer");
  Cursor from(tail.substr(tail.size() - *size, *size - trailer_bytes));
  Columns columns = fixed_columns();
  std::int64_t physical = -1, converted = -1;
  std::string name;
  const auto take_element_field = [&](Field& field) {
    if (field.id() == 1) physical = field.integer();
    if (field.id() == 4) name = field.text();
    if (field.id() == 6) converted = field.integer();
    if (field.id() != 9) return;
    const std::size_t index = static_cast<std::size_t>(field.integer()) - 1;
    if (!from.expect(index < columns_max) || index < fixed::count) return;
    columns.resize(std::max(columns.size(), index + 1));
    const Type type = type_of(physical, converted);
    columns[index] = {name, type, type == Type::time ? "" : name};
  };
  const auto take_property_field = [&](Field& field) {
    if (field.id() == 1) name = field.text();
    if (field.id() == 2 && name == fields_property) apply_fields(field.text(), columns);
  };
  Field::read_struct(from, [&](Field& field) {
    if (field.id() == 2) field.each([&] { physical = converted = -1; }, take_element_field);
    if (field.id() == 5) field.each([] {}, take_property_field);
  });
  if (!from.sound()) return damaged("footer");
  return columns;
}

Result<std::size_t> footer_bytes(std::string_view tail) {
  if (tail.size() < trailer_bytes || !tail.ends_with(magic)) return damaged("file: its end is missing");
  return Cursor(tail.substr(tail.size() - trailer_bytes)).little<std::uint32_t>() + trailer_bytes;
}

Result<Footer> read_footer(std::string_view tail, const Columns& columns) {
  const auto size = TAKE(footer_bytes(tail));
  if (size > tail.size()) return damaged("footer");
  Cursor from(tail.substr(tail.size() - size, size - trailer_bytes));
  Footer footer;
  std::int64_t physical = -1, rows_left = -1;
  // The footer has no checksum. Names and types are compared so that a changed id cannot move values to another column.
  std::string_view name;
  const auto take_element_field = [&](Field& field) {
    if (field.id() == 1) physical = field.integer();
    if (field.id() == 4) name = field.text();
    if (field.id() != 9) return;
    const std::size_t index = static_cast<std::size_t>(field.integer()) - 1;
    if (from.expect(index < columns.size() && physical == physical_of(columns[index].type) && !name.empty() &&
                    name == columns[index].name && (footer.used.empty() || index > footer.used.back())))
      footer.used.push_back(index);
  };
  Field::read_struct(from, [&](Field& field) {
    if (field.id() == 2) field.each([&] { physical = -1; }, take_element_field);
    if (field.id() == 3) rows_left = field.integer();
    if (field.id() == 4)
      field.each([&] { footer.groups.emplace_back(); },
                 [&](Field& part) { take_group_field(part, footer.groups.back()); });
  });
  std::uint64_t offset = magic.size();
  for (Group& group : footer.groups) {
    if (!from.expect(rows_left > 0 && place_group(group, footer.used, offset))) break;
    offset += group.bytes;
    rows_left -= static_cast<std::int64_t>(group.rows);
  }
  if (!from.expect(rows_left == 0 && !footer.used.empty() && !footer.groups.empty())) return damaged("footer");
  return footer;
}

Status read_group(std::string_view bytes, const Footer& footer, const Group& group, const Columns& columns, Rows& rows,
                  std::size_t page_bytes_max) {
  Cursor from(bytes);
  for (const std::size_t index : footer.used) {
    take_chunk(from, columns[index].type, group, rows.count, rows.cells(index), page_bytes_max);
    if (!from.sound()) return damaged("column " + columns[index].name);
  }
  if (!from.rest().empty()) return damaged("row group");
  rows.count += group.rows;
  return Ok{};
}

Result<Cells> read_chunk(std::string_view bytes, const Group& group, const Column& column) {
  constexpr std::size_t page_bytes_max = std::size_t{1} << 30;
  Cursor from(bytes);
  Cells cells;
  take_chunk(from, column.type, group, 0, cells, page_bytes_max);
  if (!from.sound() || !from.rest().empty()) return damaged("column " + column.name);
  return cells;
}

}  // namespace edgelog::lake::parquet
