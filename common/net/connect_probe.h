#pragma once
// Finds out why a connection fails when the library that tried reports only "failure". It connects, tries a TLS
// handshake, and gives the system's or OpenSSL's reason. Loop thread only; destroying it cancels the probe.
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/net/dialer.h"

namespace edgelog::io {

inline constexpr const char* no_answer = "no answer in time: check host and port, and whether a firewall is between";

// An error of the Dialer, with its remedy.
std::string dial_problem(const std::string& dial_error);

class ConnectProbe {
 public:
  using Done = std::function<void(const std::string& why)>;

  explicit ConnectProbe(Loop& loop, Proxy proxy = {})
      : loop_(loop), proxy_(std::move(proxy)), alarm_(loop, [this] { finish(has_tls() ? "" : no_answer); }) {}
  // Calls `done` once, later; `why` is empty if nothing is wrong. Cancels a running probe. `delay` is added to its
  // timeouts, for a slow link.
  void start(const Address& address, const TlsOptions& tls, Done done, Duration delay = {});
  void cancel();
  bool reached() const { return reached_; }  // the last probe got a TCP connection

 private:
  bool has_tls() const { return stream_ && stream_->encrypted(); }
  void shake_hands();
  void finish(const std::string& why);

  Loop& loop_;
  const Proxy proxy_;
  Alarm alarm_;
  std::optional<Dialer> dialer_;
  std::shared_ptr<Dialer::Attempt> attempt_;
  std::unique_ptr<Stream> stream_;
  Done done_;
  Duration delay_{0};
  bool wants_tls_ = false, reached_ = false;
};

}  // namespace edgelog::io
