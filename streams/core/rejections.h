#pragma once
// Notices that a query rejects nearly all of its records, which usually means that its file is wrong.
#include <algorithm>
#include <bitset>
#include <string>

namespace edgelog::streams {

class Rejections {
 public:
  void accepted() {
    recent_ <<= 1;
    seen_ = std::min(seen_ + 1, recent_.size());
  }
  void rejected(const std::string& reason) {
    accepted();
    recent_.set(0);
    reason_ = reason;
  }

  // Empty unless nine in ten of the recent records were rejected.
  std::string complaint() const {
    if (seen_ < 10 || recent_.count() * 10 < seen_ * 9) return {};
    return std::to_string(recent_.count()) + " of the last " + std::to_string(seen_) +
           " records were rejected: " + reason_;
  }

 private:
  std::bitset<100> recent_;
  std::size_t seen_ = 0;
  std::string reason_;
};

}  // namespace edgelog::streams
