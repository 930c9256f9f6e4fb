#include "edge-agent/adapters/log/copy_folder.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "common/record/crc32c.h"
#include "common/text/numbers.h"
#include "common/wire/codec.h"

namespace edgelog::agent {
namespace {

namespace fs = std::filesystem;

constexpr std::int32_t copy_version = 0x454c4b01;  // "ELK" and 1
constexpr const char *places_file = "/places", *contact_file = "/contact";

std::int64_t in_blocks(std::int64_t bytes) {
  constexpr std::int64_t block_bytes = 4096;
  return (bytes + block_bytes - 1) / block_bytes * block_bytes;
}

struct CopyHead {
  BatchCopy copy;
  std::int32_t version = copy_version;
  std::int8_t place_kind = 0;
  std::int32_t batch_bytes = 0;
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.version);
    v.field(m.copy.first);
    v.field(m.copy.last);
    v.field(m.copy.origin);
    v.field(m.place_kind);
    v.field(m.copy.place.epoch);
    v.field(m.copy.place.offset);
    v.field(m.copy.place.lowest);
    v.field(m.batch_bytes);
  }
};

Buffer encode_copy(const BatchCopy& copy) {
  const CopyHead head{copy, copy_version, static_cast<std::int8_t>(copy.place.kind),
                      static_cast<std::int32_t>(copy.batch.size())};
  Buffer out;
  wire::Encoder encoder(out, 0, false);
  CopyHead::describe(encoder, head);
  encoder.field(static_cast<std::int32_t>(record::crc32c(copy.batch, record::crc32c(out))));
  out.insert(out.end(), copy.batch.begin(), copy.batch.end());
  return out;
}

std::optional<BatchCopy> take_copy(Bytes& rest) {
  CopyHead head;
  wire::Decoder decoder(rest, 0, false);
  CopyHead::describe(decoder, head);
  const Bytes head_bytes = rest.first(rest.size() - decoder.left());
  std::int32_t crc = 0;
  decoder.field(crc);
  const auto size = static_cast<std::size_t>(head.batch_bytes);
  if (!decoder.ok() || head.version != copy_version || size > decoder.left()) return std::nullopt;
  head.copy.place.kind = static_cast<LogPlace::Kind>(head.place_kind);
  head.copy.batch = decoder.rest().first(size);
  if (static_cast<std::uint32_t>(crc) != record::crc32c(head.copy.batch, record::crc32c(head_bytes)))
    return std::nullopt;
  rest = decoder.rest().subspan(size);
  return head.copy;
}

// False if `visit` has ended the reading. What cannot be read is missing, and so becomes part of the gap.
bool read_copies(const std::string& path, EventIndex from, const std::function<bool(const BatchCopy&)>& visit) {
  const auto content = io::read_file(path);
  if (!content) return true;
  Bytes rest = as_bytes(*content);
  while (!rest.empty()) {
    const auto copy = take_copy(rest);
    if (!copy) rest = rest.subspan(1);  // The next whole copy may begin at any byte.
    if (copy && copy->last >= from && !visit(*copy)) return false;
  }
  return true;
}

Status write_unsynced(const std::string& path, int mode, std::string_view content) {
  const io::OwnedDescriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW | mode, 0600));
  return file ? io::write_all(file.get(), content, path) : io::system_error("open", path);
}

Status remove_path(const std::string& path) {
  std::error_code error;
  fs::remove_all(path, error);
  return error ? Status(Error{Code::io, fmt::format("delete {}: {}", path, error.message())}) : Status(Ok{});
}

}  // namespace

CopyFolder::CopyFolder(std::string path) : path_(std::move(path)) {
  std::error_code error;
  for (fs::directory_iterator entry(path_, error); entry != fs::directory_iterator(); entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    const File file{EventIndex{text::number_in<std::int64_t>(name)},
                    text::number_in<std::int64_t>(name.substr(name.find('-') + 1)),
                    static_cast<std::int64_t>(entry->file_size(error))};
    if (error || path_of(file) != entry->path().string()) continue;
    files_.push_back(file);
    bytes_ += in_blocks(file.bytes);
    contact_ms_ = std::max(contact_ms_, file.begun_ms);
  }
  if (files_.empty()) return;
  std::ranges::sort(files_, {}, &File::first);
  if (const auto contact = io::read_file(path_ + contact_file))
    contact_ms_ = std::max(contact_ms_, text::number_in<std::int64_t>(*contact));
  last_ = files_.back().first + -1;
  read(files_.back().first, [this](const BatchCopy& copy) {
    last_ = copy.last;
    return true;
  });
}

std::string CopyFolder::path_of(const File& file) const {
  return fmt::format("{}/{}-{}.batches", path_, file.first.value(), file.begun_ms);
}

Status CopyFolder::append(const BatchCopy& copy, std::int64_t file_bytes) {
  if (copy.first <= last_) return Ok{};
  if (!files_.empty() && files_.back().first > last_) {  // Not even its first copy is whole.
    TRY(remove_path(path_of(files_.back())));
    bytes_ -= in_blocks(files_.back().bytes);
    files_.pop_back();
  }
  if (files_.empty() || !continues_file_ || files_.back().bytes >= file_bytes) {
    TRY(io::make_folder(path_));
    files_.push_back({copy.first, contact_ms_});
  }
  File& file = files_.back();
  const Buffer entry = encode_copy(copy);
  bytes_ += in_blocks(file.bytes + std::ssize(entry)) - in_blocks(file.bytes);
  file.bytes += std::ssize(entry);
  continues_file_ = false;
  TRY(write_unsynced(path_of(file), O_APPEND, as_text(entry)));
  continues_file_ = true;
  last_ = copy.last;
  return Ok{};
}

Status CopyFolder::note_place(const NotePlace& note) {
  if (empty()) return Ok{};
  const Buffer entry = encode_copy({note.first, note.last, no_producer, note.place});
  return write_unsynced(path_ + places_file, O_APPEND, as_text(entry));
}

Status CopyFolder::age(const AgeCopies& op) {
  while (!empty() && contact_ms_ - files_.front().begun_ms >= to_millis(op.keep)) TRY(drop_oldest_file());
  if (empty()) return Ok{};
  if (later_places(files_.front().first).empty()) TRY(remove_path(path_ + places_file));
  contact_ms_ += to_millis(op.contact);
  continues_file_ = false;
  // The number only grows, so it is written in place. A power cut after a truncation would lose it.
  return write_unsynced(path_ + contact_file, 0, std::to_string(contact_ms_));
}

Status CopyFolder::drop_oldest_file() {
  const File file = files_.front();
  files_.pop_front();
  bytes_ -= in_blocks(file.bytes);
  return remove_path(empty() ? path_ : path_of(file));
}

Status CopyFolder::drop_all() {
  files_.clear();
  bytes_ = 0;
  last_ = EventIndex{-1};
  TRY(remove_path(path_));
  const std::string parent = fs::path(path_).parent_path().string();
  const io::OwnedDescriptor folder(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return folder && ::fsync(folder.get()) != 0 ? Status(io::system_error("sync", parent)) : Status(Ok{});
}

void CopyFolder::read(EventIndex from, const std::function<bool(const BatchCopy&)>& visit) const {
  auto file = std::ranges::upper_bound(files_, from, {}, &File::first);
  if (file != files_.begin()) --file;
  while (file != files_.end() && read_copies(path_of(*file), from, visit)) ++file;
}

ProducerId CopyFolder::last_origin() const {
  ProducerId origin{no_producer};
  for (auto file = files_.rbegin(); file != files_.rend() && origin == no_producer; ++file)
    read_copies(path_of(*file), file->first, [&](const BatchCopy& copy) {
      origin = copy.origin;
      return true;
    });
  return origin;
}

std::vector<NotePlace> CopyFolder::later_places(EventIndex from) const {
  std::vector<NotePlace> notes;
  read_copies(path_ + places_file, from, [&](const BatchCopy& note) {
    notes.push_back({note.first, note.last, note.place});
    return true;
  });
  return notes;
}

}  // namespace edgelog::agent
