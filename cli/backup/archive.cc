#include "cli/backup/archive.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "cli/backup/folders.h"
#include "common/io/files.h"
#include "common/record/crc32c.h"

namespace edgelog::backup {
namespace {

constexpr std::string_view magic = "edgelog backup ", first_line = "edgelog backup 1\n";
constexpr std::size_t frame_head_bytes = 9;  // kind, length, and the checksum up to here
constexpr std::uint32_t frame_bytes_max = (1U << 30) + 4096;

std::string read_bytes(std::istream& in, std::size_t count) {
  std::string bytes(count, '\0');
  in.read(bytes.data(), static_cast<std::streamsize>(count));
  bytes.resize(static_cast<std::size_t>(in.gcount()));
  return bytes;
}

template <std::size_t kind = 0>
std::optional<Frame> decode_frame(std::size_t wanted, Bytes payload) {
  if constexpr (kind == std::variant_size_v<Frame>) {
    return std::nullopt;
  } else {
    if (wanted != kind) return decode_frame<kind + 1>(wanted, payload);
    std::variant_alternative_t<kind, Frame> frame;
    wire::Decoder decoder(payload, 0, false);
    decltype(frame)::describe(decoder, frame);
    return decoder.ok() && decoder.left() == 0 ? std::optional<Frame>(std::move(frame)) : std::nullopt;
  }
}

class ArchiveReader {
 public:
  explicit ArchiveReader(const std::string& path) : path_(path), in_(path, std::ios::binary) {}

  Status read(const VisitFrame& visit) {
    if (!in_) return io::system_error("open", path_);
    TRY(read_first_line());
    for (bool first = true;; first = false) {
      const auto frame = next();
      if (!frame) return frame.error();
      if (std::holds_alternative<Heading>(*frame) != first) return damaged();
      if (std::holds_alternative<ArchiveEnd>(*frame)) break;
      TRY(visit(*frame, position_));
    }
    if (read_bytes(in_, 1).empty()) return Ok{};
    return Error{Code::corrupt, fmt::format("{}: something was appended to this backup, at byte {}", path_, position_)};
  }

 private:
  Status read_first_line() {
    const std::string line = read_bytes(in_, first_line.size());
    if (in_.bad()) return io::system_error("read", path_);
    position_ = std::ssize(line);
    if (line == first_line) return Ok{};
    if (line.empty()) return Error{Code::corrupt, path_ + " is empty"};
    if (first_line.starts_with(line)) return truncated();
    if (line.starts_with(magic))
      return Error{Code::unsupported, path_ + " has a newer format; restore it with the version that wrote it"};
    return Error{Code::corrupt, path_ +
                                    " is not a file of `edgelog backup`. Decompress it first if it is compressed; "
                                    "backup.md says how to restore a tar archive"};
  }

  Result<Frame> next() {
    const std::string head = read_bytes(in_, frame_head_bytes);
    if (head.size() < frame_head_bytes) return truncated();
    const Bytes fields = as_bytes(head);
    checksum_ = record::crc32c(fields.first(5), checksum_);
    const auto size = load_big<std::uint32_t>(fields.data() + 1);
    if (checksum_ != load_big<std::uint32_t>(fields.data() + 5) || size > frame_bytes_max) return damaged();
    body_ = read_bytes(in_, size + sizeof checksum_);
    if (body_.size() < size + sizeof checksum_) return truncated();
    const Bytes payload = as_bytes(body_).first(size);
    checksum_ = record::crc32c(payload, checksum_);
    if (checksum_ != load_big<std::uint32_t>(payload.data() + size)) return damaged();
    auto frame = decode_frame(static_cast<std::size_t>(fields[0]), payload);
    if (!frame) return damaged();
    position_ += std::ssize(head) + std::ssize(body_);
    return std::move(*frame);
  }

  Error truncated() const {
    if (in_.bad()) return io::system_error("read", path_);
    return {Code::corrupt, path_ + " is truncated: its end is missing. Copy it again, or take another backup"};
  }
  Error damaged() const {
    return {Code::corrupt, fmt::format("{} is damaged: the frame at byte {} is not as it was written. Copy it again, "
                                       "or take another backup",
                                       path_, position_)};
  }

  const std::string& path_;
  std::ifstream in_;
  std::string body_;
  std::uint32_t checksum_ = 0;
  std::int64_t position_ = 0;
};

bool may_replace(const std::string& path) {
  struct stat about{};
  if (::lstat(path.c_str(), &about) != 0) return true;
  if (!S_ISREG(about.st_mode)) return false;
  std::ifstream in(path, std::ios::binary);
  return about.st_size == 0 || read_bytes(in, magic.size()) == magic;
}

}  // namespace

ArchiveWriter::~ArchiveWriter() {
  if (file_) ::unlink(partial_.c_str());
}

Status ArchiveWriter::begin() {
  if (!may_replace(path_))
    return Error{Code::exists, path_ + " exists and is not an earlier backup; name another file, or remove it"};
  io::OwnedDescriptor file(::open(partial_.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600));
  // It is not created: where a disk is not mounted, the backup would lie beside what it is to protect.
  if (!file && errno == ENOENT)
    return Error{Code::not_found,
                 "there is no folder " + std::filesystem::path(path_).parent_path().string() + ": create or mount it"};
  if (!file) return io::system_error("create", partial_);
  if (::flock(file.get(), LOCK_EX | LOCK_NB) != 0) return Error{Code::locked, "another backup is writing " + partial_};
  // What an interrupted backup left is used again, unless somebody else could read it.
  struct stat about{};
  if (::fstat(file.get(), &about) != 0 || (about.st_mode & 077) != 0 || about.st_nlink != 1 ||
      (about.st_uid != ::geteuid() && about.st_uid < 65'534))  // NFS gives root's files to nobody
    return Error{Code::exists, partial_ +
                                   " would not be private, and a backup holds keys and passwords. Remove that "
                                   "file, or choose a file system with owners and modes"};
  file_ = std::move(file);
  if (::ftruncate(file_.get(), 0) != 0) return io::system_error("write", partial_);
  bytes_ = std::ssize(first_line);
  return io::write_all(file_.get(), first_line, partial_);
}

Status ArchiveWriter::add(const Frame& frame) {
  Buffer out(frame_head_bytes);
  wire::Encoder encoder(out, 0, false);
  std::visit([&encoder](const auto& each) { encoder.field(each); }, frame);
  out[0] = static_cast<std::byte>(frame.index());
  store_big(out.data() + 1, static_cast<std::uint32_t>(out.size() - frame_head_bytes));
  checksum_ = record::crc32c(Bytes(out).first(5), checksum_);
  store_big(out.data() + 5, checksum_);
  checksum_ = record::crc32c(Bytes(out).subspan(frame_head_bytes), checksum_);
  encoder.field(checksum_);
  bytes_ += std::ssize(out);
  return io::write_all(file_.get(), as_text(out), partial_);
}

Status ArchiveWriter::finish() {
  TRY(add(ArchiveEnd{}));
  if (::fsync(file_.get()) != 0) return io::system_error("write", partial_);
  if (::rename(partial_.c_str(), path_.c_str()) != 0) return io::system_error("rename", partial_);
  file_ = io::OwnedDescriptor();
  const std::filesystem::path folder = std::filesystem::path(path_).parent_path();
  return sync_folder(folder.empty() ? "." : folder);
}

Status read_archive(const std::string& path, const VisitFrame& visit) { return ArchiveReader(path).read(visit); }

}  // namespace edgelog::backup
