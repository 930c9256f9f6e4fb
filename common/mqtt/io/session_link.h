#pragma once
// Runs an mqtt::Session on a loop: dials, keeps its timers, explains failures and reconnects with backoff. Loop thread
// only. A handler may call close(), but must not destroy the link.
#include <cstdint>
#include <functional>
#include <string>

#include "common/mqtt/io/mqtt_options.h"
#include "common/mqtt/io/mqtt_retry.h"
#include "common/mqtt/session.h"
#include "common/net/byte_link.h"
#include "common/net/connect_probe.h"

namespace edgelog::io {

struct SessionLinkHandlers {
  mqtt::SessionHandlers session;                             // without `send`
  std::function<void(const std::string& why)> disconnected;  // also after each failed attempt
  std::function<void()> received;                            // after each burst of packets
};

class SessionLink {
 public:
  // Login, will and timing come from `server` and replace those in `session`.
  SessionLink(Loop& loop, MqttOptions server, mqtt::SessionOptions session, SessionLinkHandlers handlers);
  ~SessionLink() { close(); }

  void start();
  void resume() { link_.read_on(); }  // offers the message again that the owner could not take
  void close();                       // sends DISCONNECT; no handler runs afterwards
  // Like close(), but gives the server a moment to end the connection. A socket that is closed while messages arrive
  // answers with a reset, and the server then discards the acknowledgements that it has not read.
  void leave();
  // Asks the server to end this connection, reads what it still sends, and then connects as after any other end.
  void connect_again();
  void set_read_threshold(int bytes) { link_.set_read_threshold(bytes); }
  bool leaving() const { return leaving_; }
  mqtt::Session& session() { return session_; }
  bool server_failed() const { return retry_.server_failed(); }

 private:
  mqtt::SessionHandlers session_handlers();
  void dial();
  void dialled();
  void begin_handshake();
  std::size_t receive(Bytes bytes);
  void check_session();
  void lost(const std::string& reason);
  void retry_later(const std::string& why, Culprit culprit = Culprit::server);
  void on_alarm();

  const MqttOptions server_;
  const SessionLinkHandlers handlers_;
  mqtt::Session session_;
  ByteLink link_;
  Alarm alarm_, redial_;
  ConnectProbe probe_;
  MqttRetry retry_;
  Instant alarm_at_ = never, give_up_at_ = never, extended_deadline_{};
  enum class Progress : std::uint8_t { dialling, yielding, reached, subscribed } progress_ = Progress::dialling;
  std::string shortfall_;  // as it was logged last
  bool closed_ = false, leaving_ = false;
};

}  // namespace edgelog::io
