#pragma once
// A TCP connection, with TLS or without, as a stream of bytes: dialled here or accepted elsewhere, with a buffer for
// what was received and not used yet, and a queue for what is to be written. Nagle's algorithm is off. Loop thread
// only; an object may be destroyed in one of its own handlers, and none is called afterwards.
#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "common/base/bytes.h"
#include "common/io/loop.h"
#include "common/net/proxy.h"
#include "common/net/stream.h"
#include "common/net/tls_context.h"
#include "common/port/links.h"

namespace edgelog::io {

// The reason that `closed` gives for Stream::broken().
inline constexpr const char* broken_by_network = "connection reset";

struct ByteLinkHandlers {
  std::function<void()> opened = {};  // after dial()
  // Gives how many bytes it used. The rest is offered again together with what comes next, or after read_on().
  std::function<std::size_t(Bytes)> received;
  std::function<void()> drained = {};  // everything that was sent is written
  // Once, where the connection could not be opened or has ended; not after close().
  std::function<void(const std::string& reason)> closed;
};

struct ByteLinkOptions {
  std::size_t unused_bytes_max = 1 << 20;  // received and not used: more is not read
  std::shared_ptr<TlsContext> tls = {};    // for dial(); null: plain TCP
  Duration address_timeout = seconds(3);   // for dial(), to connect to one address
  bool reads_to_end = false;               // after a failed write, the peer's last bytes are still offered
  bool quick_ack = false;                  // Stream::acknowledge() after each read
  Proxy proxy = {};                        // for dial()
};

class ByteLink {
 public:
  ByteLink(Loop& loop, ByteLinkHandlers handlers, ByteLinkOptions options = {});
  ~ByteLink();
  ByteLink(const ByteLink&) = delete;
  ByteLink& operator=(const ByteLink&) = delete;

  void dial(const Address& address);  // ends the connection that there is
  void adopt(std::unique_ptr<Stream> stream);
  // At once, without a handler. What the system has taken by then still goes out; see flush().
  void close();

  // Queued, and written once the current turn of the loop is over. How much is queued is the caller's to bound.
  void send(Bytes bytes);
  std::size_t unsent() const;  // bytes that the system has not taken yet
  void flush();                // writes now what can be written: before close()
  void end_writing();          // as in Stream; call it once nothing is unsent

  // While paused nothing is read, so that TCP slows the other side down.
  void pause();
  bool paused() const;
  void read_on();                      // also offers again what was not used
  void set_read_threshold(int bytes);  // as in Stream, for the present connection

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace edgelog::io
