#pragma once
// The index of a few megabytes of a segment: for each tag, the batches that have it. Pure.
#include <array>
#include <optional>
#include <span>
#include <vector>

#include "cloud-broker/sites/batch_tags.h"
#include "common/sites/tag_hash.h"

namespace edgelog::broker::site_index {

// Entries are divided among lists by their tags, so a lookup reads a sixteenth of them. One more list has the batches
// that every reader gets.
inline constexpr std::size_t tag_lists = sites::tag_lists, common_list = tag_lists, list_count = tag_lists + 1;

// A batch that a reader may need.
struct Hit {
  std::uint64_t position = 0, bytes_max = 0;  // in the segment
  Offset base;
  auto operator<=>(const Hit&) const = default;
};

struct Chunk {
  struct List {
    std::uint32_t bytes = 0, crc = 0;
  };
  std::uint64_t position = 0;  // of its first batch
  Offset base, end;
  std::uint64_t stored_at = 0;  // in the index file, where its lists follow each other
  std::array<List, list_count> lists{};
  TimeSpans times = {};  // of all its records (S6)

  std::uint64_t list_at(std::size_t list) const;
  // Appends the batches of `entries`, which is its list of that number, that have one of the sorted tags.
  void find(std::size_t list, Bytes entries, std::span<const sites::Tag> tags, std::vector<Hit>& hits) const;
};

// The lists that a lookup has to read.
std::vector<std::size_t> lists_for(std::span<const sites::Tag> tags);

// The chunk that is being filled.
struct OpenChunk {
  Chunk chunk;
  std::array<Buffer, list_count> entries;
  std::size_t count = 0;

  bool has_room(const record::BatchHeader& header, std::uint64_t position) const;
  // Without `tags`, every reader gets the batch.
  void add(const record::BatchHeader& header, std::uint64_t position, const std::vector<sites::Tag>* tags);
};

// The end of an index file.
struct Directory {
  std::vector<Chunk> chunks;
  // The last batch of the last chunk. If the segment has this header there, it is the one that was indexed (S2).
  std::uint64_t last_position = 0;
  std::array<std::byte, record::header_bytes> last_header{};

  std::uint64_t stored_at() const { return chunks.empty() ? 0 : chunks.back().list_at(list_count); }
  Buffer encode() const;
  static constexpr std::size_t trailer_bytes = 12;
  // The size of the directory that ends with this trailer.
  static std::uint64_t size_by(Bytes trailer);
  static std::optional<Directory> decode(Bytes bytes);
};

}  // namespace edgelog::broker::site_index
