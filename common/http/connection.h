#pragma once
// One accepted socket, with or without TLS. cpp-httplib's own streams limit neither the length of a line nor the time
// that a request takes, and fail for descriptors above 1023; this one has a budget of bytes and a deadline.
#include <sys/types.h>

#include <array>
#include <chrono>
#include <string>

#include "common/base/time.h"
#include "common/net/tls_context.h"

namespace edgelog::http {

// Owned by the thread that serves it.
class Connection {
 public:
  // Takes the socket. `tls` is null for plain text.
  Connection(int socket, io::TlsSession tls);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  void allow_bytes(std::size_t bytes) { bytes_left_ = bytes; }
  void allow_time(Duration time);
  // Whether input, or its end, arrives within `time`.
  bool has_input(Duration time);
  // Both return -1 after an error and beyond what is allowed.
  ssize_t read(char* to, std::size_t size);
  ssize_t write(const char* from, std::size_t size);
  // Small writes wait for this or the next read, so that head and body of an answer share a packet.
  bool flush();
  // Whether a read has failed. cpp-httplib takes that for the end of a chunked body.
  bool failed() const { return failed_; }
  // Closing a socket with unread input resets it, and the client may lose the answer (RFC 9112, section 9.6).
  void discard_input();
  std::string peer() const;

 private:
  template <class Transfer>
  ssize_t retry(short event, Transfer transfer);
  ssize_t send_some(std::string_view bytes);
  bool wait(short event) const;

  int socket_;
  io::TlsSession tls_;
  std::chrono::steady_clock::time_point deadline_;
  std::size_t bytes_left_ = 0;
  std::array<char, 16 << 10> buffer_;  // not cleared: a small request touches one page
  std::string unsent_;
  std::string_view unread_;
  bool failed_ = false;
};

}  // namespace edgelog::http
