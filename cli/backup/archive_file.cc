#include "cli/backup/archive_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "cli/backup/folders.h"
#include "common/io/files.h"

namespace edgelog::backup {
namespace {

bool may_replace(const std::string& path) {
  struct stat about{};
  if (::lstat(path.c_str(), &about) != 0) return true;
  if (!S_ISREG(about.st_mode)) return false;
  std::ifstream in(path, std::ios::binary);
  std::string beginning(restore::archive_magic.size(), '\0');
  in.read(beginning.data(), std::ssize(beginning));
  return about.st_size == 0 || beginning == restore::archive_magic;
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
  bytes_ = std::ssize(restore::archive_first_line);
  return io::write_all(file_.get(), restore::archive_first_line, partial_);
}

Status ArchiveWriter::add(const Frame& frame) {
  const Buffer out = restore::encode_frame(frame, checksum_);
  bytes_ += std::ssize(out);
  return io::write_all(file_.get(), as_text(out), partial_);
}

Status ArchiveWriter::finish() {
  TRY(add(restore::ArchiveEnd{}));
  if (::fsync(file_.get()) != 0) return io::system_error("write", partial_);
  if (::rename(partial_.c_str(), path_.c_str()) != 0) return io::system_error("rename", partial_);
  file_ = io::OwnedDescriptor();
  const std::filesystem::path folder = std::filesystem::path(path_).parent_path();
  return sync_folder(folder.empty() ? "." : folder);
}

Status read_archive_file(const std::string& path, const restore::VisitFrame& visit) {
  std::ifstream in(path, std::ios::binary);
  return in ? restore::read_archive(in, path, visit) : io::system_error("open", path);
}

}  // namespace edgelog::backup
