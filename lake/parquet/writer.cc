#include "lake/parquet/writer.h"

#include <zstd.h>

#include <algorithm>

#include "common/base/assert.h"
#include "lake/parquet/encodings.h"
#include "lake/parquet/thrift.h"
#include "lake/parquet/values.h"

namespace edgelog::lake::parquet {
namespace {

using thrift::Struct;

std::int64_t as_long(std::size_t size) { return static_cast<std::int64_t>(size); }

Struct schema_element(const Column& column, std::size_t index) {
  constexpr int optional = 1;
  const bool is_text = column.type == Type::text || column.type == Type::json;
  Struct element;
  element.int32(1, physical_of(column.type)).int32(3, optional).text(4, column.name);
  if (is_text) element.int32(6, converted_utf8);
  if (column.type == Type::time) element.int32(6, converted_timestamp_micros);
  element.int32(9, as_long(index + 1));
  if (is_text) element.nested(10, Struct().nested(1, {}));
  if (column.type == Type::time)
    element.nested(10, Struct().nested(8, Struct().flag(1).nested(2, Struct().nested(2, {}))));  // UTC, microseconds
  return element;
}

std::string fields_of(const Columns& columns) {
  std::string lines;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    const Column& column = columns[i];
    if (column.type != Type::json && (column.field.empty() || column.field == column.name)) continue;
    lines += std::to_string(i + 1) +
             (column.type == Type::json ? " j "
              : column.nested           ? " n "
                                        : " f ") +
             column.field + '\n';
  }
  return lines;
}

// The definition levels: for each row, whether it has a cell.
std::string presence_of(std::span<const std::uint32_t> present, Span span) {
  std::string runs;
  if (present.empty() || present.size() == span.size()) {
    put_unsigned(runs, span.size() * 2);
    runs += static_cast<char>(present.empty() ? 0 : 1);
  } else {
    std::vector<std::int64_t> levels(span.size());
    for (const std::uint32_t row : present) levels[row - span.from] = 1;
    put_runs(runs, levels, 1);
  }
  std::string page;
  put_little(page, static_cast<std::uint32_t>(runs.size()));
  return page + runs;
}

}  // namespace

struct Writer::Compressor {
  std::unique_ptr<ZSTD_CCtx, std::size_t (*)(ZSTD_CCtx*)> context{ZSTD_createCCtx(), ZSTD_freeCCtx};
  std::string packed;
};

Writer::Writer(const Columns& columns, std::size_t expected_bytes)
    : columns_(columns), compressor_(std::make_unique<Compressor>()), file_(magic) {
  for (std::size_t i = 0; i < columns.size(); ++i)
    if (!columns[i].dropped()) used_.push_back(i);
  ZSTD_CCtx_setParameter(compressor_->context.get(), ZSTD_c_checksumFlag, 1);
  file_.reserve(expected_bytes);
}

Writer::~Writer() = default;

void Writer::add(const Rows& rows, Span span) {
  // Encoding and reading hold several copies of a group's texts, so rows with long texts make shorter groups.
  constexpr std::size_t group_text_bytes = 4 << 20;
  std::size_t text_bytes = 1;
  for (const Cells& cells : rows.columns) text_bytes += cells.texts.bytes();
  const auto step = std::clamp<std::size_t>(rows.count * group_text_bytes / text_bytes, 1, group_rows_max);
  for (std::size_t from = span.from; from < span.to; from += step)
    add_group(rows, {from, std::min(from + step, span.to)});
}

void Writer::add_group(const Rows& rows, Span span) {
  const Cells none;
  std::string chunks;
  std::size_t bytes = 0;
  for (const std::size_t index : used_)
    bytes += add_chunk(columns_[index], index < rows.columns.size() ? rows.columns[index] : none, span, chunks);
  groups_ += Struct()
                 .items(1, thrift::structure, used_.size(), chunks)
                 .int64(2, as_long(bytes))
                 .int64(3, as_long(span.size()))
                 .bytes();
  ++group_count_;
  row_count_ += span.size();
}

std::size_t Writer::add_chunk(const Column& column, const Cells& cells, Span span, std::string& chunks) {
  const std::size_t first = cells.first_from(span.from), count = cells.first_from(span.to) - first;
  std::string page = presence_of(std::span(cells.rows).subspan(first, count), span);
  const auto values = encode_values(column.type, std::span(cells.values).subspan(first, count), cells.texts, page);
  const bool has_dictionary = values.encoding == rle_dictionary;
  const std::size_t start = file_.size();
  std::size_t bytes = has_dictionary ? add_page(values.dictionary, values.dictionary_size, plain, true) : 0;
  const std::size_t data_start = file_.size();
  bytes += add_page(page, span.size(), values.encoding, false);

  std::string encodings, path;
  put_signed(encodings, rle);
  put_signed(encodings, values.encoding);
  if (has_dictionary) put_signed(encodings, plain);
  put_unsigned(path, column.name.size());
  Struct statistics, chunk;
  statistics.int64(3, as_long(span.size() - count));
  if (values.bounds) statistics.text(5, values.bounds->second).text(6, values.bounds->first);
  chunk.int32(1, physical_of(column.type)).items(2, thrift::i32, encodings.size(), encodings);
  chunk.items(3, thrift::binary, 1, path + column.name).int32(4, codec_zstd).int64(5, as_long(span.size()));
  chunk.int64(6, as_long(bytes)).int64(7, as_long(file_.size() - start)).int64(9, as_long(data_start));
  if (has_dictionary) chunk.int64(11, as_long(start));
  chunks += Struct().int64(2, 0).nested(3, chunk.nested(12, statistics)).bytes();
  return bytes;
}

std::size_t Writer::add_page(const std::string& body, std::size_t count, int encoding, bool is_dictionary) {
  std::string& packed = compressor_->packed;
  packed.resize(std::max(packed.size(), ZSTD_compressBound(body.size())));
  const std::size_t size =
      ZSTD_compress2(compressor_->context.get(), packed.data(), packed.size(), body.data(), body.size());
  ASSERT(ZSTD_isError(size) == 0);
  Struct header, details;
  header.int32(1, is_dictionary ? dictionary_page : data_page).int32(2, as_long(body.size())).int32(3, as_long(size));
  details.int32(1, as_long(count)).int32(2, encoding);
  if (!is_dictionary) details.int32(3, rle).int32(4, rle);
  const std::string head = header.nested(is_dictionary ? 7 : 5, details).bytes();
  file_.append(head).append(packed, 0, size);
  return head.size() + body.size();
}

std::string Writer::finish() {
  std::string schema = Struct().text(4, "table").int32(5, as_long(used_.size())).bytes(), orders;
  for (const std::size_t index : used_) {
    schema += schema_element(columns_[index], index).bytes();
    orders += Struct().nested(1, {}).bytes();  // Without an order, readers ignore the statistics.
  }
  const std::string footer =
      Struct()
          .int32(1, 1)
          .items(2, thrift::structure, used_.size() + 1, schema)
          .int64(3, as_long(row_count_))
          .items(4, thrift::structure, group_count_, groups_)
          .items(5, thrift::structure, 1, Struct().text(1, fields_property).text(2, fields_of(columns_)).bytes())
          .text(6, "edgelog version 1.0.0 (build lake)")  // Java's reader demands this shape.
          .items(7, thrift::structure, used_.size(), orders)
          .bytes();
  file_ += footer;
  put_little(file_, static_cast<std::uint32_t>(footer.size()));
  file_ += magic;
  return std::move(file_);
}

}  // namespace edgelog::lake::parquet
