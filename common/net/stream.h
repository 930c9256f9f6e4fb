#pragma once
// A connected byte stream as the connection code sees it: TCP, with TLS or without. It is
// of the reactor's kind, so that an idle connection holds no buffer: one waits until something can be
// read or written, then reads or writes as much as goes. Loop thread only.
#include <cstddef>
#include <functional>
#include <span>
#include <string>

#include "common/base/bytes.h"

namespace edgelog::io {

inline constexpr std::size_t pieces_max = 64;  // of one write

enum class Went : unsigned char { on, would_block, ended };  // `ended`: closed by the peer, or broken

struct Moved {
  Went went;
  std::size_t bytes = 0;
};

class Stream {
 public:
  virtual ~Stream() = default;
  // Calls `ready` once when it is worth trying to read (or write), or when the stream broke. One wait
  // of each kind at a time. A destroyed stream calls nothing.
  virtual void wait_readable(std::function<void()> ready) = 0;
  virtual void wait_writable(std::function<void()> ready) = 0;
  virtual Moved read(MutableBytes into) = 0;
  // Writes the pieces one after the other in one system call as far as it takes them (at most pieces_max).
  virtual Moved write(std::span<const Bytes> pieces) = 0;
  // Sends TCP's delayed ACK now. A peer with Nagle's algorithm would hold its next bytes for 40 ms.
  virtual void acknowledge() {}
  // wait_readable() waits for so many bytes, or for the stream's end; 1 at first. read() still takes what is there.
  virtual void set_read_threshold(int /*bytes*/) {}
  // The peer reads the end of the stream behind what was written, and can still write.
  virtual void end_writing() {}
  // Why it ended, where more is known than that.
  virtual std::string problem() const { return {}; }
  // A read ended by a reset or another error of the network, and not because the peer closed the connection.
  virtual bool broken() const { return false; }
  virtual bool encrypted() const { return false; }  // the TLS handshake is complete
  // Of the peer's verified certificate, as RFC 2253 writes it; empty: there is none.
  virtual std::string peer_subject() const { return {}; }
};

}  // namespace edgelog::io
