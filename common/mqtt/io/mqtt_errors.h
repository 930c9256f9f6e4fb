#pragma once
// What went wrong with a connection to an MQTT server, in a sentence with cause and remedy: translates the reason codes
// of MQTT 5 (2.4) and the return codes of MQTT 3.1.1 (3.2.2.3). Pure.
#include <string>
#include <string_view>

#include "common/mqtt/io/mqtt_options.h"

namespace edgelog::io {

// "mqtt://HOST:PORT", or mqtts:// with TLS.
std::string address_of(const MqttOptions& options);
// The server's answer to CONNECT was `code`, which is no success.
std::string connect_refused(const MqttOptions& options, int code);
// The server ended the session with this reason.
std::string session_ended(const MqttOptions& options, int reason);
// `sentence` with what the server said in its own words, made safe for a log line.
std::string with_detail(std::string sentence, std::string_view detail);
// Session after session ends, and the server gives no reason.
std::string sessions_cut(const MqttOptions& options);
// A password goes to another machine without encryption: a warning; else nothing.
std::string clear_text_password(const MqttOptions& options);
// No connection came about; `why` is the system's reason or OpenSSL's.
std::string not_connected(const MqttOptions& options, const std::string& why);

}  // namespace edgelog::io
