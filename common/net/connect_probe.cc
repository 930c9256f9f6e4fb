#include "common/net/connect_probe.h"

#include <utility>

#include "common/net/dial_failure.h"
#include "common/net/tls_errors.h"

namespace edgelog::io {
namespace {

constexpr Duration probe_timeout = seconds(5), alert_timeout = seconds(1);

}  // namespace

std::string dial_problem(const std::string& dial_error) {
  const std::string cause = dial_error.substr(dial_error.find(' ') + 1);
  switch (dial_failure(dial_error)) {
    case DialFailure::unresolved: return "cannot resolve the host name: " + cause;
    case DialFailure::refused: return "connection refused: nothing listens there; check host and port";
    case DialFailure::timed_out: return no_answer;
    case DialFailure::unreachable: return cause + ": check this machine's network";
    default: return dial_error;
  }
}

void ConnectProbe::start(const Address& address, const TlsOptions& tls, Done done, Duration delay) {
  cancel();
  delay_ = delay;
  done_ = std::move(done);
  wants_tls_ = tls.on;
  reached_ = false;
  alarm_.wake_at(boottime_now() + probe_timeout + delay);
  dialer_.emplace(loop_, DialOptions{.tls = std::make_shared<TlsContext>(tls, TlsSide::client), .proxy = proxy_});
  dialer_->set_address_timeout(Duration{DialOptions{}.address_timeout.value() + delay.value()});
  attempt_ = dialer_->dial(address, [this](Result<std::unique_ptr<Stream>> opened) {
    if (!opened) return finish(dial_problem(opened.error().what));
    stream_ = std::move(*opened);
    reached_ = true;
    shake_hands();
  });
}

void ConnectProbe::shake_hands() {
  std::byte byte{};
  if (stream_->read({&byte, 1}).went == Went::would_block) {
    // With TLS 1.3 a server refuses the client's certificate after the handshake.
    if (has_tls()) alarm_.wake_at(boottime_now() + alert_timeout + Duration{delay_.value() / 2});
    return stream_->wait_readable([this, attempt = std::weak_ptr(attempt_)] {
      if (!attempt.expired()) shake_hands();
    });
  }
  if (wants_tls_) return finish(stream_->problem());
  finish(stream_->problem() == server_without_tls
             ? ""
             : "the server expects TLS on this port: set a CA file, or use its port without TLS");
}

void ConnectProbe::finish(const std::string& why) {
  const Done done = std::exchange(done_, nullptr);
  cancel();
  done(why);
}

void ConnectProbe::cancel() {
  alarm_.wake_at(never);
  stream_.reset();
  attempt_.reset();
  dialer_.reset();
}

}  // namespace edgelog::io
