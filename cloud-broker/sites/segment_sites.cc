#include "cloud-broker/sites/segment_sites.h"

#include <algorithm>

#include "cloud-broker/log/site_index_name.h"
#include "common/base/log.h"
#include "common/record/crc32c.h"

namespace edgelog::broker::site_index {
namespace {

constexpr std::uint64_t window_bytes = 64 << 10, directory_bytes_max = 4 << 20;
constexpr std::size_t step_plain_bytes = 128 << 10;

class OpenFile {
 public:
  OpenFile(port::Disk& disk, const std::string& path, port::OpenMode mode) : id(disk.open(path, mode)), disk_(disk) {}
  OpenFile(const OpenFile&) = delete;
  ~OpenFile() {
    if (id) disk_.close(*id);
  }

  const Result<port::FileId> id;

 private:
  port::Disk& disk_;
};

bool is_closed(const PartitionLog& log, const Segment& segment) { return &segment != &log.segments().back(); }

}  // namespace

SegmentSites::SegmentSites(port::Disk& disk, const PartitionLog& log, const Segment& segment)
    : disk_(disk),
      path_(log.path() + "/" + disklog::site_index_name(segment.info)),
      base_(segment.info.base),
      end_(base_) {}

void SegmentSites::discard() {
  static_cast<void>(disk_.remove(path_));  // The first chunk empties a file that has stayed.
  directory_ = {};
  open_ = {};
  position_ = 0;
  end_ = base_;
}

std::optional<Directory> SegmentSites::read_directory(port::FileId file, WarmReads& reads) const {
  const auto size = disk_.size(file);
  Buffer bytes;
  const auto read_last = [&](std::uint64_t count) {
    if (!size || count > std::min(*size, directory_bytes_max) || !reads.ready(file, *size - count, count)) return false;
    bytes.resize(count);
    return reads.read(file, *size - count, bytes);
  };
  if (!read_last(Directory::trailer_bytes) || !read_last(Directory::size_by(bytes))) return std::nullopt;
  auto directory = Directory::decode(bytes);
  if (directory && directory->stored_at() + bytes.size() != *size) return std::nullopt;
  return directory;
}

bool SegmentSites::load(port::FileId segment_file, const Segment& segment, WarmReads& reads) {
  const OpenFile file(disk_, path_, port::OpenMode::existing);
  auto stored = file.id ? read_directory(*file.id, reads) : std::nullopt;
  if (!stored) return reads.loads() == 0;
  const record::BatchHeader last = *record::parse_header(stored->last_header);
  if (stored->last_position + last.total_bytes() > segment.info.size) return true;
  std::array<std::byte, record::header_bytes> present{};
  if (!reads.ready(segment_file, stored->last_position, present.size())) return false;
  if (!reads.read(segment_file, stored->last_position, present) || present != stored->last_header) return true;  // S2
  directory_ = std::move(*stored);
  position_ = directory_.last_position + last.total_bytes();
  end_ = last.next_offset();
  return true;
}

bool SegmentSites::is_behind(const PartitionLog& log, const Segment& segment) const {
  if (position_ < segment.info.size) return end_ < log.settled();
  return open_.count > 0 && is_closed(log, segment);
}

bool SegmentSites::extend(PartitionLog& log, const Segment& segment, WarmReads& reads, record::Scratch& scratch) {
  if (position_ >= segment.info.size) return static_cast<bool>(store_open_chunk());
  const auto file = log.file(segment);
  if (!file) return false;
  if (!loaded_) {
    loaded_ = load(*file, segment, reads);
    if (!loaded_ || position_ > 0) return loaded_;
  }
  const std::uint64_t left = std::max(log.disk_bytes(segment), position_) - position_;
  Buffer window;
  const auto fill = [&](std::uint64_t bytes) {
    window.resize(std::min(bytes, left));
    return reads.ready(*file, position_, window.size()) && reads.read(*file, position_, window);
  };
  if (!fill(window_bytes)) return false;
  const std::size_t first_bytes = record::peek_size(window).value_or(0);
  if (first_bytes > window.size() && first_bytes <= indexed_batch_bytes_max && !fill(first_bytes)) return false;
  return add_batches(window, log, segment, scratch);
}

// It stops before a damaged batch, so every reader comes to that one by an ordinary read, which reports it.
bool SegmentSites::add_batches(Bytes window, const PartitionLog& log, const Segment& segment,
                               record::Scratch& scratch) {
  const std::uint64_t began = position_;
  for (BatchTags tags(scratch); tags.unpacked_bytes() < step_plain_bytes;) {
    const auto header = record::parse_header(window);
    if (!header || !disklog::misfit(*header, end_, segment.info.jumps()).empty() ||
        disklog::reaches_beyond(*header, std::min(log.settled(), segment.info.end)))  // S1
      break;
    const Bytes batch = window.first(std::min(window.size(), header->total_bytes()));
    const bool is_large = header->total_bytes() > indexed_batch_bytes_max;
    if (!is_large && (batch.size() < header->total_bytes() || record::compute_crc(batch) != header->crc)) break;
    if (!open_.has_room(*header, position_) && !store_open_chunk()) break;
    if (is_large) open_.chunk.times.add(TimeSpans::any_time);
    open_.add(*header, position_, is_large ? nullptr : tags.find(batch, *header, open_.chunk.times));
    directory_.last_position = position_;
    std::ranges::copy(batch.first(record::header_bytes), directory_.last_header.begin());
    position_ += header->total_bytes();
    end_ = header->next_offset();
    window = window.subspan(batch.size());
  }
  return position_ > began;
}

// The chunk overwrites the old directory, and the new one follows it. Nothing is synced (S3).
Status SegmentSites::store_open_chunk() {
  const OpenFile file(disk_, path_,
                      directory_.chunks.empty() ? port::OpenMode::fresh : port::OpenMode::existing_or_new);
  if (!file.id) return file.id.error();
  Chunk chunk = open_.chunk;
  chunk.stored_at = directory_.stored_at();
  Buffer bytes;
  for (std::size_t i = 0; i < list_count; ++i) {
    chunk.lists[i] = {static_cast<std::uint32_t>(open_.entries[i].size()), record::crc32c(open_.entries[i])};
    append(bytes, open_.entries[i]);
  }
  directory_.chunks.push_back(chunk);
  const Buffer directory = directory_.encode();
  Status written = disk_.write(*file.id, chunk.stored_at, std::array{Bytes(bytes), Bytes(directory)});
  if (written)
    open_ = {};
  else
    directory_.chunks.pop_back();
  return written;
}

const Chunk& SegmentSites::chunk_at(Offset from) const {
  const auto chunk = std::ranges::upper_bound(directory_.chunks, from, {}, &Chunk::end);
  return chunk == directory_.chunks.end() ? open_.chunk : *chunk;
}

std::optional<Offset> SegmentSites::find(Offset from, std::span<const sites::Tag> tags, WarmReads& reads,
                                         std::vector<Hit>& hits) {
  hits.clear();
  const auto chunk = std::ranges::upper_bound(directory_.chunks, from, {}, &Chunk::end);
  if (chunk == directory_.chunks.end()) {
    for (const std::size_t list : lists_for(tags)) open_.chunk.find(list, open_.entries[list], tags, hits);
    return end_;
  }
  const OpenFile file(disk_, path_, port::OpenMode::existing);
  if (!file.id && file.id.error().code != Code::not_found) return std::nullopt;
  const std::vector<std::size_t> lists = lists_for(tags);
  for (const std::size_t list : lists)
    if (file.id) reads.ready(*file.id, chunk->list_at(list), chunk->lists[list].bytes);
  if (reads.loads() > 0) return std::nullopt;
  Buffer entries;
  for (const std::size_t list : lists) {
    entries.resize(chunk->lists[list].bytes);
    if (entries.empty()) continue;
    if (!file.id || !reads.read(*file.id, chunk->list_at(list), entries) ||
        record::crc32c(entries) != chunk->lists[list].crc) {
      LOG(warning, "{}: the index of sites is damaged; rebuilding it from the segment", path_);
      discard();
      return std::nullopt;
    }
    chunk->find(list, entries, tags, hits);
  }
  return chunk->end;
}

}  // namespace edgelog::broker::site_index
