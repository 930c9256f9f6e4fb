// The lake's readers on anything. The first byte chooses a Parquet file, a page's encodings, records, or Iceberg's
// metadata. Pages carry a checksum that a fuzzer cannot meet, so their encodings are also fed directly. Rows must
// survive being written and read again.
#include <algorithm>

#include "common/base/assert.h"
#include "erase/match/eraser.h"
#include "erase/request/request.h"
#include "lake/iceberg/manifest.h"
#include "lake/parquet/encodings.h"
#include "lake/parquet/reader.h"
#include "lake/parquet/writer.h"
#include "lake/rows/fixed_columns.h"
#include "lake/rows/row_maker.h"

namespace {

using namespace edgelog::lake;

constexpr std::size_t fuzz_page_bytes = 1 << 20;

bool read_whole(std::string_view file, const Columns& columns, Rows& rows) {
  const auto footer = parquet::read_footer(file, columns);
  if (!footer) return false;
  return std::ranges::all_of(footer->groups, [&](const parquet::Group& group) {
    return group.offset <= file.size() && rows.count < 500'000 &&
           parquet::read_group(file.substr(group.offset, group.bytes), *footer, group, columns, rows, fuzz_page_bytes);
  });
}

void write_and_compare(const Columns& columns, const Rows& rows) {
  if (rows.count == 0) return;
  parquet::Writer writer(columns);
  writer.add(rows, {0, rows.count});
  Rows back;
  ASSERT(read_whole(writer.finish(), columns, back) && back.count == rows.count);
  for (std::size_t column = 0; column < rows.columns.size(); ++column) {
    const Cells &before = rows.columns[column], &after = back.columns[column];
    ASSERT(before.rows == after.rows);
    for (std::size_t i = 0; i < before.rows.size(); ++i)
      ASSERT(holds_bytes(columns[column].type) ? before.text(before.values[i]) == after.text(after.values[i])
                                               : before.values[i] == after.values[i]);
  }
}

void fuzz_file(std::string_view file) {
  Columns columns = fixed_columns();
  columns.push_back({"n", Type::number, "n"});
  if (Rows rows; read_whole(file, columns, rows)) write_and_compare(columns, rows);
}

void fuzz_encodings(std::string_view bytes) {
  Cursor head(bytes);
  const unsigned width = head.little<std::uint8_t>();
  std::vector<std::int64_t> values(head.little<std::uint16_t>() % 2048);  // More would only slow the fuzzer.
  Cursor runs = head, deltas = head, packed = head;
  take_runs(runs, values, width);
  take_deltas(deltas, values);
  take_packed(packed, values, width);
}

// Each line is a record's value.
void fuzz_records(std::string_view lines) {
  Schema schema(fixed_columns(), {{"badge", Type::integer}});
  RowMaker maker;
  Rows rows;
  for (std::int64_t offset = 0; !lines.empty(); ++offset) {
    const std::string_view value = lines.substr(0, lines.find('\n'));
    lines.remove_prefix(std::min(lines.size(), value.size() + 1));
    maker.add({0, offset, offset * 1'000'000'000, value.substr(0, 5), value}, schema, rows);
  }
  const Request request{"01", "t", "salt", {{"badge", digests_of("salt", "7")}}};
  Eraser({{request, {.all_rows = true}}}).erase(schema.columns(), rows);
  sort_by_month(rows);
  write_and_compare(schema.columns(), rows);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 1) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  switch (data[0] % 4) {
    case 0: fuzz_file(bytes); break;
    case 1: fuzz_encodings(bytes); break;
    case 2: fuzz_records(bytes); break;
    default:
      for (const Spec spec : {Spec::none, Spec::month, Spec::early}) static_cast<void>(decode_manifest(bytes, spec));
      static_cast<void>(decode_manifest_list(bytes, true));
      static_cast<void>(decode_metadata(bytes, 2));
      static_cast<void>(decode_request("01", bytes));
      static_cast<void>(decode_description(bytes));
      static_cast<void>(parquet::read_columns(bytes));
  }
  return 0;
}
