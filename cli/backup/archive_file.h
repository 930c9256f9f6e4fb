#pragma once
// Backup files on this machine's disks. cloud-broker/restore/archive.h has their format.
#include <string>

#include "cli/backup/age.h"
#include "cloud-broker/restore/archive.h"
#include "cloud-broker/restore/outline.h"
#include "common/io/descriptor.h"

namespace edgelog::backup {

using restore::Frame;
using restore::Heading;
using restore::ServerFile;

// Writes PATH.partial, which only its owner can read, and removes it again unless finish() succeeds.
// No server can read an encrypted file, so each frame is checked before it is written, and the file by its checksum.
class ArchiveWriter {
 public:
  explicit ArchiveWriter(std::string path) : path_(std::move(path)), partial_(path_ + ".partial") {}
  ~ArchiveWriter();
  ArchiveWriter(const ArchiveWriter&) = delete;
  ArchiveWriter& operator=(const ArchiveWriter&) = delete;

  // Refuses a path that holds something other than an earlier backup. With recipients, as for Age, it encrypts.
  Status begin(const std::vector<std::string>& recipients = {});
  // As begin(), in a folder where every file is ours.
  Status begin_replacing(const std::vector<std::string>& recipients);
  // `make_room` gets the size of each frame before it is written, and may fail the backup.
  void before_writing(std::function<Status(std::int64_t)> make_room) { make_room_ = std::move(make_room); }
  Status add(const Frame& frame);
  // Makes the file durable, reads it back from the disk, and only then gives it its name.
  Status finish();
  // Makes finish() use another name.
  void rename_to(std::string path) { path_ = std::move(path); }
  const std::string& path() const { return path_; }
  // Of the batches so far, before compression.
  std::int64_t log_bytes() const { return log_bytes_; }

 private:
  Status write(std::string_view plain);
  Status store(std::string_view bytes);
  Status read_back() const;

  std::string path_, partial_;
  std::unique_ptr<Age> age_;
  restore::Outline outline_;
  io::OwnedDescriptor file_;
  std::uint32_t checksum_ = 0, stored_checksum_ = 0;
  std::int64_t bytes_ = 0, stored_bytes_ = 0, log_bytes_ = 0;
  std::function<Status(std::int64_t)> make_room_;
};

// `identity` is the file with the private key, which only an encrypted backup needs.
Status read_archive_file(const std::string& path, const std::string& identity, const restore::VisitFrame& visit);

}  // namespace edgelog::backup
