#pragma once
// Reads on the shard's thread must not wait for the disk. This asks whether bytes are in the page cache, and has those
// loaded that are not.
#include <functional>
#include <memory>
#include <utility>

#include "common/port/disk.h"

namespace edgelog::broker::site_index {

class WarmReads {
 public:
  // `loaded` is called once all loads are done, if any was begun. Without it, all bytes count as cached.
  WarmReads(port::Disk& disk, std::function<void()> loaded) : disk_(disk), loaded_(std::move(loaded)) {}

  bool cached(port::FileId file, std::uint64_t at, std::uint64_t size) const {
    return !loaded_ || size == 0 || disk_.cached(file, at, size);
  }
  // False: the bytes are being loaded.
  bool ready(port::FileId file, std::uint64_t at, std::uint64_t size) {
    if (cached(file, at, size)) return true;
    ++*loads_;
    disk_.load(file, at, size, [loads = loads_, loaded = loaded_] {
      if (--*loads == 0) loaded();
    });
    return false;
  }
  // False: the file does not have these bytes, or the disk has failed.
  bool read(port::FileId file, std::uint64_t at, MutableBytes to) const {
    const auto got = disk_.read(file, at, to);
    return got && *got == to.size();
  }
  std::size_t loads() const { return *loads_; }

 private:
  port::Disk& disk_;
  std::function<void()> loaded_;
  std::shared_ptr<std::size_t> loads_ = std::make_shared<std::size_t>(0);
};

}  // namespace edgelog::broker::site_index
