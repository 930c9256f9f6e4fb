#include "cli/backup/archive_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "cli/backup/folders.h"
#include "common/io/files.h"
#include "common/record/check.h"
#include "common/record/crc32c.h"

namespace edgelog::backup {
namespace {

bool begins_with(const std::string& path, std::string_view magic) {
  std::ifstream in(path, std::ios::binary);
  std::string beginning(magic.size(), '\0');
  in.read(beginning.data(), std::ssize(beginning));
  return beginning == magic;
}

bool may_replace(const std::string& path, bool encrypts) {
  struct stat about{};
  if (::lstat(path.c_str(), &about) != 0) return true;
  if (!S_ISREG(about.st_mode)) return false;
  return about.st_size == 0 || begins_with(path, restore::archive_magic) || (encrypts && begins_with(path, age_magic));
}

// A restore refuses a batch whose own checksum is wrong.
Status check_batches(const restore::Batches& frame) {
  constexpr std::size_t checksum_at = 17, covered_from = 21;  // in Kafka's RecordBatch
  for (Bytes rest = frame.batches; !rest.empty();) {
    const auto batch = record::next_batch(rest);
    if (!batch || batch->size() < covered_from ||
        record::crc32c(batch->subspan(covered_from)) != load_big<std::uint32_t>(batch->data() + checksum_at))
      return Error{Code::corrupt, "a broker has sent a damaged batch, which could not be restored; check its disk"};
  }
  return Ok{};
}

}  // namespace

ArchiveWriter::~ArchiveWriter() {
  if (file_) ::unlink(partial_.c_str());
}

Status ArchiveWriter::begin(const std::vector<std::string>& recipients) {
  if (!may_replace(path_, !recipients.empty()))
    return Error{Code::exists, path_ + " exists and is not an earlier backup; name another file, or remove it"};
  return begin_replacing(recipients);
}

Status ArchiveWriter::begin_replacing(const std::vector<std::string>& recipients) {
  io::OwnedDescriptor file(::open(partial_.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600));
  // It is not created: where a disk is not mounted, the backup would lie beside what it is to protect.
  if (!file && errno == ENOENT)
    return Error{Code::not_found,
                 "there is no folder " + std::filesystem::path(path_).parent_path().string() + ": create or mount it"};
  if (!file) return io::system_error("create", partial_);
  if (::flock(file.get(), LOCK_EX | LOCK_NB) != 0) return Error{Code::locked, "another backup is writing " + partial_};
  // What an interrupted backup left is used again, unless somebody else could read it.
  struct stat about{};
  if (::fstat(file.get(), &about) != 0) return io::system_error("read", partial_);
  // NFS gives root's files to nobody.
  const bool is_private = (about.st_mode & 077) == 0 && (about.st_uid == ::geteuid() || about.st_uid >= 65'534);
  if (about.st_nlink != 1 || (!is_private && recipients.empty()))
    return Error{Code::exists, partial_ +
                                   " would not be private, and a backup holds keys and passwords. Remove that "
                                   "file, or choose a file system with owners and modes"};
  file_ = std::move(file);
  if (::ftruncate(file_.get(), 0) != 0) return io::system_error("write", partial_);
  if (!recipients.empty()) {
    auto age = TAKE(Age::encrypt(recipients));
    age_ = std::move(age);
  }
  return write(restore::archive_first_line);
}

Status ArchiveWriter::add(const Frame& frame) {
  if (const auto* const batches = std::get_if<restore::Batches>(&frame)) {
    TRY(check_batches(*batches));
    log_bytes_ += std::ssize(batches->batches);
  }
  // Newer brokers may have metadata that only their own version can restore.
  if (Status fits = outline_.add(frame); !fits && fits.error().code != Code::unsupported) return fits;
  const Buffer out = restore::encode_frame(frame, checksum_);
  constexpr std::int64_t in_age_bytes_max = 1 << 20;  // what it has taken and not yet put out
  if (make_room_) TRY(make_room_(std::ssize(out) + (age_ ? in_age_bytes_max : 0)));
  return write(as_text(out));
}

Status ArchiveWriter::write(std::string_view plain) {
  bytes_ += std::ssize(plain);
  return age_ ? age_->write(plain, std::bind_front(&ArchiveWriter::store, this)) : store(plain);
}

Status ArchiveWriter::store(std::string_view bytes) {
  stored_bytes_ += std::ssize(bytes);
  stored_checksum_ = record::crc32c(as_bytes(bytes), stored_checksum_);
  return io::write_all(file_.get(), bytes, partial_);
}

Status ArchiveWriter::read_back() const {
  ::posix_fadvise(file_.get(), 0, 0, POSIX_FADV_DONTNEED);
  Buffer chunk(1 << 20);
  std::uint32_t checksum = 0;
  std::int64_t at = 0;
  for (ssize_t got = 0; (got = ::pread(file_.get(), chunk.data(), chunk.size(), at)) > 0; at += got)
    checksum = record::crc32c(Bytes(chunk).first(static_cast<std::size_t>(got)), checksum);
  if (at == stored_bytes_ && at >= bytes_ && checksum == stored_checksum_) return Ok{};
  return Error{Code::corrupt, partial_ + " does not read back as it was written; check its disk"};
}

Status ArchiveWriter::finish() {
  TRY(add(restore::ArchiveEnd{}));
  if (age_) TRY(age_->finish(std::bind_front(&ArchiveWriter::store, this)));
  if (::fsync(file_.get()) != 0) return io::system_error("write", partial_);
  TRY(read_back());
  if (::rename(partial_.c_str(), path_.c_str()) != 0) return io::system_error("rename", partial_);
  file_ = io::OwnedDescriptor();
  const std::filesystem::path folder = std::filesystem::path(path_).parent_path();
  return sync_folder(folder.empty() ? "." : folder);
}

Status read_archive_file(const std::string& path, const std::string& identity, const restore::VisitFrame& visit) {
  if (begins_with(path, age_magic))
    return Age::decrypt(path, identity, [&](std::istream& plain) { return restore::read_archive(plain, path, visit); });
  std::ifstream in(path, std::ios::binary);
  return in ? restore::read_archive(in, path, visit) : io::system_error("open", path);
}

}  // namespace edgelog::backup
