#include "edge-agent/adapters/log/free_pages.h"

#include <algorithm>
#include <map>

#include "edge-agent/adapters/log/database_file.h"

namespace edgelog::agent {
namespace {

class PageFile {
 public:
  PageFile(Database& database, std::int64_t page_bytes)
      : database_(database), page_(static_cast<std::size_t>(page_bytes)) {}

  Status read(std::int64_t page) { return read_main_file(database_, page_, (page - 1) * size()); }
  // The big-endian 32-bit number with that index in the page that was read last.
  std::int64_t word(std::int64_t index) const {
    std::int64_t value = 0;
    for (const std::byte one : Bytes(page_).subspan(static_cast<std::size_t>(4 * index), 4))
      value = value << 8 | std::to_integer<std::int64_t>(one);
    return value;
  }
  Status wipe(std::int64_t page, std::int64_t kept_bytes) {
    TRY(read(page));
    const MutableBytes rest = MutableBytes(page_).subspan(static_cast<std::size_t>(kept_bytes));
    if (std::ranges::count(rest, std::byte{0}) == std::ssize(rest)) return Ok{};
    std::ranges::fill(rest, std::byte{0});
    return write_main_file(database_, page_, (page - 1) * size());
  }
  std::int64_t size() const { return std::ssize(page_); }

 private:
  Database& database_;
  Buffer page_;
};

struct FreePages {
  std::map<std::int64_t, std::int64_t> kept_bytes;  // by page; a trunk begins with a part of the list
  std::optional<std::int64_t> next;                 // the first free page behind these
};

Result<FreePages> list_free_pages(PageFile& file, std::int64_t from) {
  const Error inconsistent{Code::corrupt, "the log's list of free pages is inconsistent"};
  TRY(file.read(1));
  const std::int64_t pages = file.word(7), end = from + (1 << 20) / file.size();
  std::int64_t left = file.word(9);
  FreePages found;
  const auto add = [&](std::int64_t page, std::int64_t kept) {
    if (--left < 0 || page < 2 || page > pages) return false;
    if (page >= end) found.next = std::min(page, found.next.value_or(page));
    return page < from || page >= end || found.kept_bytes.emplace(page, kept).second;
  };
  for (std::int64_t trunk = file.word(8); trunk != 0; trunk = file.word(0)) {
    TRY(file.read(trunk));
    const std::int64_t words = 2 + file.word(1);
    if (4 * words > file.size() || !add(trunk, 4 * words)) return inconsistent;
    for (std::int64_t i = 2; i < words; ++i)
      if (!add(file.word(i), 0)) return inconsistent;
  }
  if (left != 0) return inconsistent;
  return found;
}

}  // namespace

Result<std::optional<std::int64_t>> wipe_free_pages(Database& database, std::int64_t from) {
  // Only after a whole checkpoint does the file have the present list.
  const auto is_partial = TAKE(database.pragma("PRAGMA wal_checkpoint(FULL)"));
  const auto page_bytes = TAKE(database.pragma("PRAGMA page_size"));
  if (is_partial != 0) return std::optional(from);
  TRY(database.execute("PRAGMA shrink_memory"));  // A cached trunk would bring its remains back.
  PageFile file(database, page_bytes);
  const auto found = TAKE(list_free_pages(file, from));
  for (const auto& [page, kept] : found.kept_bytes) TRY(file.wipe(page, kept));
  if (!found.kept_bytes.empty()) TRY(sync_main_file(database));
  return found.next;
}

}  // namespace edgelog::agent
