#pragma once
// A file that only takes space, so that some can be given back when the disk, or the user's quota, is full. Not for two
// threads at once.
#include <cstdint>
#include <string>

namespace edgelog::agent {

class DiskReserve {
 public:
  // Takes over what lies at `path`, or makes it if there is room.
  DiskReserve(std::string path, std::int64_t bytes);

  bool held() const { return held_; }
  // Only if there is room for twice as much: what was given back is not taken again from what needs it.
  bool take_again();
  void give_back();  // the empty file stays

 private:
  bool take(std::int64_t bytes);

  std::string path_;
  std::int64_t bytes_;
  bool held_ = false;
};

}  // namespace edgelog::agent
