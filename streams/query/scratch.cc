#include "streams/query/scratch.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <system_error>

namespace edgelog::streams {

struct ScratchFile {
  ScratchFile(int opened, std::shared_ptr<std::size_t> sum) : descriptor(opened), total(std::move(sum)) {}
  ScratchFile(const ScratchFile&) = delete;
  ~ScratchFile() {
    ::close(descriptor);
    *total -= size;
  }

  int descriptor;
  std::size_t size = 0;
  std::shared_ptr<std::size_t> total;
};

namespace {

constexpr std::size_t scratch_files_max = 64;
constexpr std::size_t measure_interval_bytes = 1 << 20;
constexpr std::size_t small_disk_bytes = 64 << 20;  // Root can write to a full disk, and must not get countless files.

Error scratch_error(const std::string& what) {
  const int code = errno;
  return {code == ENOSPC || code == EDQUOT ? Code::full : Code::io,
          what + ": " + std::generic_category().message(code)};
}

}  // namespace

Result<std::string_view> Bucket::chunk(std::size_t index, std::string& buffer) const {
  return part({index, 0, index == extents_.size() ? tail.size() : extents_[index].size}, buffer);
}

Result<std::string_view> Bucket::part(Part part, std::string& buffer) const {
  if (part.chunk == extents_.size()) return std::string_view(tail).substr(part.at, part.size);
  const Extent& extent = extents_[part.chunk];
  buffer.resize(part.size);
  for (std::size_t done = 0; done < part.size;) {
    const ssize_t got = ::pread(extent.file->descriptor, buffer.data() + done, part.size - done,
                                static_cast<off_t>(extent.at + part.at + done));
    if (got <= 0) return scratch_error("read a scratch file");
    done += static_cast<std::size_t>(got);
  }
  return std::string_view(buffer);
}

Result<std::shared_ptr<ScratchFile>> Scratch::writable_file() {
  // Only whole files are freed, so a small disk needs small ones.
  const std::size_t size_max = std::min(bytes_max_, std::max(capacity_, small_disk_bytes)) / scratch_files_max;
  if (auto file = current_.lock(); file && file->size < size_max) return file;
  std::string path = directory_ + "/.scratch-XXXXXX";
  const int descriptor = ::mkostemp(path.data(), O_CLOEXEC);
  if (descriptor < 0) return scratch_error("create a scratch file in " + directory_);
  ::unlink(path.c_str());
  auto file = std::make_shared<ScratchFile>(descriptor, bytes_);
  current_ = file;
  return file;
}

void Scratch::measure_capacity() {
  struct statvfs disk = {};
  if (::statvfs(directory_.c_str(), &disk) != 0 || disk.f_blocks == 0) return;  // A ramfs reports no size.
  capacity_ = std::min<std::size_t>(bytes_max_, *bytes_ + disk.f_bavail * disk.f_frsize);
}

Status Scratch::spill(Bucket& bucket) {
  const std::size_t size = bucket.tail.size();
  if (size == 0) return Ok{};
  if (*bytes_ + size > bytes_max_)
    return Error{Code::full, fmt::format("the rows of the windows exceeded scratch = \"{}MiB\"; raise it, or compute "
                                         "long windows from the results of short ones",
                                         bytes_max_ >> 20)};
  const auto opened = TAKE(writable_file());
  ScratchFile& file = *opened;
  if (file.size == 0 || file.size % measure_interval_bytes + size >= measure_interval_bytes) measure_capacity();
  for (std::size_t done = 0; done < size;) {
    const ssize_t written =
        ::pwrite(file.descriptor, bucket.tail.data() + done, size - done, static_cast<off_t>(file.size + done));
    if (written <= 0) return scratch_error("write a scratch file in " + directory_);
    done += static_cast<std::size_t>(written);
  }
  bucket.extents_.push_back({opened, file.size, size});
  file.size += size;
  *bytes_ += size;
  std::string().swap(bucket.tail);
  return Ok{};
}

}  // namespace edgelog::streams
