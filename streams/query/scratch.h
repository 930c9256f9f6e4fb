#pragma once
// Rows that do not fit into memory go to files without a name. They vanish with the process, so they are never synced,
// recovered or cleaned up. One thread.
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace edgelog::streams {

struct ScratchFile;

// Bytes that are appended to `tail` and read back in chunks. A chunk is what `tail` held when it was spilled.
class Bucket {
 public:
  std::string tail;

  std::size_t chunks() const { return extents_.size() + 1; }
  std::size_t bytes() const {
    std::size_t sum = tail.size();
    for (const Extent& extent : extents_) sum += extent.size;
    return sum;
  }
  // A view of `buffer` or of `tail`.
  Result<std::string_view> chunk(std::size_t index, std::string& buffer) const;
  struct Part {
    std::size_t chunk = 0, at = 0, size = 0;
  };
  Result<std::string_view> part(Part part, std::string& buffer) const;

  // Calls `take` with the unread bytes until it has removed them all.
  template <class Take>
  Status read(Take take) const {
    std::string buffer;
    for (std::size_t i = 0; i < chunks(); ++i) {
      auto rest = TAKE(chunk(i, buffer));
      while (!rest.empty()) TRY(take(rest));
    }
    return Ok{};
  }

  // Takes over the bytes of `other`. Chunks stay whole, but their order is not kept.
  void absorb(const Bucket& other) {
    extents_.insert(extents_.end(), other.extents_.begin(), other.extents_.end());
    tail += other.tail;
  }

 private:
  friend class Scratch;
  struct Extent {
    std::shared_ptr<const ScratchFile> file;  // closed with its last extent
    std::size_t at = 0, size = 0;
  };
  std::vector<Extent> extents_;
};

class Scratch {
 public:
  Scratch(std::string directory, std::size_t bytes_max) : directory_(std::move(directory)), bytes_max_(bytes_max) {}

  // Moves the bucket's tail to a file. Code::full beyond `bytes_max`, or if the disk is.
  Status spill(Bucket& bucket);
  std::size_t bytes() const { return *bytes_; }
  // `bytes_max`, or less if the disk had less room at a recent spill or at measure_capacity().
  std::size_t capacity() const { return capacity_; }
  void measure_capacity();

 private:
  Result<std::shared_ptr<ScratchFile>> writable_file();

  std::string directory_;
  std::size_t bytes_max_, capacity_ = bytes_max_;
  std::shared_ptr<std::size_t> bytes_ = std::make_shared<std::size_t>(0);
  std::weak_ptr<ScratchFile> current_;
};

}  // namespace edgelog::streams
