#pragma once
// Backup files on this machine's disks. cloud-broker/restore/archive.h has their format.
#include <string>

#include "cloud-broker/restore/archive.h"
#include "common/io/descriptor.h"

namespace edgelog::backup {

using restore::Frame;
using restore::Heading;
using restore::ServerFile;

// Writes PATH.partial, which only its owner can read, and removes it again unless finish() succeeds.
class ArchiveWriter {
 public:
  explicit ArchiveWriter(std::string path) : path_(std::move(path)), partial_(path_ + ".partial") {}
  ~ArchiveWriter();
  ArchiveWriter(const ArchiveWriter&) = delete;
  ArchiveWriter& operator=(const ArchiveWriter&) = delete;

  // Refuses a path that holds something other than an earlier backup.
  Status begin();
  Status add(const Frame& frame);
  // Makes the file durable under its name.
  Status finish();
  // Makes finish() use another name.
  void rename_to(std::string path) { path_ = std::move(path); }
  const std::string& path() const { return path_; }
  std::int64_t bytes() const { return bytes_; }

 private:
  std::string path_, partial_;
  io::OwnedDescriptor file_;
  std::uint32_t checksum_ = 0;
  std::int64_t bytes_ = 0;
};

Status read_archive_file(const std::string& path, const restore::VisitFrame& visit);

}  // namespace edgelog::backup
