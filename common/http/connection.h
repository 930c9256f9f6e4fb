#pragma once
// One accepted socket, with or without TLS. cpp-httplib's own streams limit neither the length of a line nor the time
// that a request takes, and fail for descriptors above 1023; this one has a budget of bytes and a deadline.
#include <sys/types.h>

#include <chrono>
#include <string>

#include "common/base/time.h"
#include "common/net/tls_context.h"

namespace edgelog::http {

// As much of a request may arrive before it gets a thread to itself.
inline constexpr std::size_t gathered_bytes_max = 8 << 10;

// Owned by the thread that serves it.
class Connection {
 public:
  // Takes the socket. `tls` is null for plain text.
  Connection(int socket, io::TlsSession tls);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  int socket() const { return socket_; }
  // Adds what has arrived to unread(), without waiting for more. False at the end of the input and after an error.
  bool gather();
  std::string_view unread() const { return std::string_view(input_).substr(taken_); }
  // Whether TLS holds input back that the socket no longer shows.
  bool has_hidden_input() const;
  // Whether a TLS handshake has begun and not ended.
  bool is_in_handshake() const;
  // Frees the buffers that hold nothing.
  void rest();
  // Unless input waits in the socket, no more is accepted, and true is returned. Any thread.
  bool end_input_if_silent() const;

  void allow_bytes(std::size_t bytes) { bytes_left_ = bytes; }
  void allow_time(Duration time);
  // Whether input, or its end, arrives within `time`.
  bool has_input(Duration time);
  // The bytes that read() returns next; waits for some. Empty at the end of the input and after an error.
  std::string_view peek();
  // Skips the empty lines that have arrived: many devices end a body with one that they do not count (RFC 9112, 2.2).
  void skip_empty_lines();
  // Up to `size` bytes, valid until the next call. Empty after an error and beyond what is allowed.
  std::string_view read(std::size_t size);
  // -1 after an error.
  ssize_t write(const char* from, std::size_t size);
  // Small writes wait for this or for a read from the socket, so that head and body of an answer share a packet.
  bool flush();
  // Closing a socket with unread input resets it, and the client may lose the answer (RFC 9112, section 9.6).
  void discard_input();
  const std::string& peer() const { return peer_; }
  // OpenSSL's reason if the client began a handshake that failed; otherwise empty.
  std::string_view handshake_fault() const { return handshake_fault_; }

 private:
  template <class Transfer>
  ssize_t retry(short event, Transfer transfer, bool await_input = true);
  ssize_t receive(bool await_input);
  ssize_t send_some(std::string_view bytes);
  void note_handshake_fault();
  bool wait(short event) const;
  std::string find_peer() const;

  int socket_;
  std::string peer_ = find_peer();
  io::TlsSession tls_;
  std::chrono::steady_clock::time_point deadline_;
  std::size_t bytes_left_ = 0;
  std::string input_, unsent_;
  std::size_t taken_ = 0;  // of input_
  std::string_view handshake_fault_;
  bool failed_ = false;
};

}  // namespace edgelog::http
