#pragma once
// Follows what is written to and read from one TCP socket, and asks the kernel what has become of it. Owner's thread.
#include <cstdint>
#include <deque>

#include "common/net/segment_size.h"

namespace edgelog::io {

class PathWatch {
 public:
  void wrote(int socket, std::size_t bytes, Instant now);
  void heard() { unanswered_since_ = never; }
  PathSigns signs(int socket, Instant now);

 private:
  struct Write {
    std::uint64_t end;  // in the stream
    std::size_t bytes;
  };
  // Returns how many bytes the peer has acknowledged.
  std::uint64_t forget_delivered(int socket);

  std::deque<Write> undelivered_;  // the socket's buffer bounds it
  std::uint64_t written_ = 0;
  std::size_t largest_delivered_ = 0;
  Instant unanswered_since_ = never;
};

}  // namespace edgelog::io
