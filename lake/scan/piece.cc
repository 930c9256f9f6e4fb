#include "lake/scan/piece.h"

#include <algorithm>
#include <utility>

namespace edgelog::lake {
namespace {

constexpr std::uint64_t first_read_bytes = 128 << 10;
constexpr std::uint64_t bridged_bytes_max = 16 << 10;  // Fetching so many needless bytes costs less than a request.

using Chunks = std::span<const parquet::Chunk* const>;

std::uint64_t end_of(const parquet::Chunk& chunk) { return chunk.offset + chunk.bytes; }

// The first chunks, as far as one request should fetch them.
Chunks neighbours(Chunks chunks) {
  std::size_t count = 1;
  while (count < chunks.size() && chunks[count]->offset - end_of(*chunks[count - 1]) <= bridged_bytes_max) ++count;
  return chunks.first(count);
}

Status read_neighbours(const Folder& folder, const Columns& columns, const Piece& piece, Chunks chunks, Rows& rows) {
  const std::uint64_t start = chunks.front()->offset;
  const auto bytes = TAKE(piece.file->get(folder, {start, end_of(*chunks.back()) - start}));
  for (const parquet::Chunk* chunk : chunks) {
    const std::string_view own = std::string_view(bytes).substr(chunk->offset - start, chunk->bytes);
    auto cells = parquet::read_chunk(own, *piece.group, columns[chunk->column]);
    if (!cells) return unreadable(folder, piece.file->described, cells.error().what);
    rows.columns[chunk->column] = std::move(*cells);
  }
  return Ok{};
}

}  // namespace

Error unreadable(const Folder& folder, const DataFile& file, const std::string& cause) {
  return {Code::corrupt, folder.url(file.name) + ": " + cause + "; " + folder.remedy()};
}

Result<std::string> read_tail(const Folder& folder, const DataFile& file) {
  const auto size = static_cast<std::uint64_t>(std::max<std::int64_t>(file.bytes, 1));
  const auto tail_of = [&](std::uint64_t bytes) {
    return folder.get(file.name, bucket::Range{size - std::min(bytes, size), std::min(bytes, size)});
  };
  auto tail = tail_of(first_read_bytes);
  if (!tail) return tail;
  const auto needed = parquet::footer_bytes(*tail);
  if (needed && *needed > tail->size()) return tail_of(*needed);
  return tail;
}

Result<OpenFile> open_file(const Folder& folder, const Columns& columns, const DataFile& file,
                           Result<std::string> tail) {
  if (!tail) return tail.error();
  auto footer = parquet::read_footer(*tail, columns);
  if (!footer) return unreadable(folder, file, footer.error().what);
  std::uint64_t rows = 0, end = 0;
  for (const parquet::Group& group : footer->groups)
    std::tie(rows, end) = std::pair(rows + group.rows, group.offset + group.bytes);
  if ((file.rows != 0 && std::cmp_not_equal(rows, file.rows)) || std::cmp_greater(end, file.bytes))
    return unreadable(folder, file, "its manifest describes another file");
  return OpenFile{file, std::move(*footer), std::ssize(*tail) == file.bytes ? std::move(*tail) : std::string()};
}

Result<std::string> OpenFile::get(const Folder& folder, bucket::Range range) const {
  if (!whole.empty()) return whole.substr(range.offset, range.length);
  auto bytes = folder.get(described.name, range);
  if (bytes && bytes->size() != range.length) return unreadable(folder, described, "it is cut short");
  return bytes;
}

Result<Rows> read_piece(const Folder& folder, const Columns& columns, const Piece& piece,
                        const std::set<std::size_t>& wanted) {
  std::vector<const parquet::Chunk*> chunks;
  for (const parquet::Chunk& chunk : piece.group->chunks)
    if (wanted.contains(chunk.column)) chunks.push_back(&chunk);
  Rows rows{piece.rows(), std::vector<Cells>(columns.size())};
  for (Chunks rest = chunks; !rest.empty();) {
    const Chunks next = neighbours(rest);
    TRY(read_neighbours(folder, columns, piece, next, rows));
    rest = rest.subspan(next.size());
  }
  return rows;
}

}  // namespace edgelog::lake
