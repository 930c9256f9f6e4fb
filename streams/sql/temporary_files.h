#pragma once
// Gives an in-memory database its temporary files, for large sorts and DISTINCT, in a directory of our choice and
// within a limit. It is a VFS (https://sqlite.org/vfs.html), and outlives the database. One thread.
#include <cstdint>
#include <memory>
#include <string>

namespace edgelog::streams {

class TemporaryFiles {
 public:
  // Beyond `bytes_max` in all files together, a statement fails with SQLITE_FULL.
  TemporaryFiles(const std::string& directory, std::size_t bytes_max);
  ~TemporaryFiles();
  TemporaryFiles(const TemporaryFiles&) = delete;
  TemporaryFiles& operator=(const TemporaryFiles&) = delete;

  std::string vfs() const;  // its name

  struct Space;

 private:
  std::unique_ptr<Space> space_;
};

}  // namespace edgelog::streams
