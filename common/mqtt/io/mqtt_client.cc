#include "common/mqtt/io/mqtt_client.h"

#include <mqtt/async_client.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <deque>
#include <map>
#include <mutex>
#include <string_view>
#include <utility>
#include <variant>

#include "common/base/log.h"
#include "common/mqtt/io/mqtt_errors.h"
#include "common/mqtt/io/mqtt_retry.h"
#include "common/mqtt/io/no_delay.h"
#include "common/mqtt/packets.h"
#include "common/mqtt/subscriptions.h"
#include "common/net/connect_probe.h"
#include "common/net/dial_failure.h"
#include "common/net/loopback_relay.h"
#include "common/text/host.h"

namespace edgelog::io {
namespace {

constexpr Duration connect_timeout = seconds(5);
constexpr Duration other_terms_pause = milliseconds(50);  // in which Paho closes the former connection
constexpr int receive_maximum_default = 65'535;           // MQTT 5, 3.2.2.3.3: when CONNACK does not say
constexpr std::size_t turn_max = 64;                      // events that are handled before others have the loop

// What Paho's threads saw, in their order. `of` is the number of the connection attempt.
struct Accepted {
  std::uint64_t of;
  mqtt::ServerLimits limits;
};
struct Subscribed {
  std::uint64_t of;
  std::vector<std::pair<std::string, int>> answers;  // filter, reason code or mqtt::unknown_reason
  std::string failure;                               // why there is no answer; empty: there is one
};
struct Broken {
  std::uint64_t of;
  std::string why;  // empty: the connection ended without a word
};
struct NotAccepted {
  std::uint64_t of;
  int code;  // the server's; below 0: there is none, and Paho knows no more
};
struct Answered {
  std::uint64_t ticket;
  int reason;  // below 0: no answer came
};
using Event = std::variant<MqttMessage, Answered, Accepted, Subscribed, Broken, NotAccepted>;

// With its last client, Paho frees what its threads still use, and the process may crash (paho.mqtt.c issues 1763
// and 1764). So one client, which never connects, stays until the process ends.
void start_paho() {
  [[maybe_unused]] static const ::mqtt::async_client* const lasting = [] {
    MQTTAsync_init_options options = MQTTAsync_init_options_initializer;
    // OpenSSL begins by itself when TLS is first used; Paho would bring all of it up at start, some megabytes.
    options.do_openssl_init = 0;
    MQTTAsync_global_init(&options);
    return new ::mqtt::async_client("tcp://localhost", "unused");
  }();
}

void* as_context(std::uint64_t number) {
  static_assert(sizeof(void*) <= sizeof number);
  return reinterpret_cast<void*>(static_cast<std::uintptr_t>(number));
}
std::uint64_t number_of(const ::mqtt::token& token) {
  return static_cast<std::uint64_t>(reinterpret_cast<std::uintptr_t>(token.get_user_context()));
}

std::string failure_of(const ::mqtt::token& token) {
  const auto reason = static_cast<int>(token.get_reason_code());
  if (reason >= mqtt::first_failure_reason) return fmt::format("refused, reason {:#x}", reason);
  const char* text = MQTTAsync_strerror(token.get_return_code());
  return fmt::format("no answer (Paho: {}, {})", token.get_return_code(), text ? text : "no text");
}

// Of a CONNACK; Paho has it in either place.
int code_of(const ::mqtt::token& token) {
  const auto reason = static_cast<int>(token.get_reason_code());
  return reason > 0 ? reason : token.get_return_code() > 0 ? token.get_return_code() : -1;
}

// Of a SUBACK. Paho C++ 1.2.0 throws instead where the first of many is refused, and keeps the others to itself.
std::vector<int> reasons_of(const ::mqtt::token& token) {
  std::vector<int> out;
  try {
    const auto answer = token.get_subscribe_response();
    for (const auto code : answer.get_reason_codes()) out.push_back(static_cast<int>(code));
  } catch (const ::mqtt::exception&) {
    out.push_back(static_cast<int>(token.get_reason_code()));
  }
  return out;
}

mqtt::ServerLimits limits_of(const ::mqtt::properties& connack) {
  mqtt::Properties ours;
  auto* const list = const_cast<MQTTProperties*>(&connack.c_struct());  // Paho's readers change nothing
  mqtt::Properties::each(ours, [&](int id, auto& field) {
    using Value = typename std::remove_reference_t<decltype(field)>::value_type;
    const auto code = static_cast<MQTTPropertyCodes>(id);
    if constexpr (std::is_integral_v<Value>)
      if (MQTTProperties_hasProperty(list, code) != 0)
        field = static_cast<Value>(MQTTProperties_getNumericValue(list, code));
  });
  return mqtt::ServerLimits::from(ours);
}

// A tenth less than the server's limit, in whole seconds. Mosquitto 2.0.21, which Debian 13 ships, takes a busy client
// for a silent one and drops it if its keep-alive is exactly the limit.
Duration keep_alive_below(Duration limit) {
  const auto whole_seconds = to_millis(limit) / 1000;
  return seconds(whole_seconds - whole_seconds / 10);
}

std::size_t encoded_bytes(const UserProperties& list) {
  std::size_t bytes = 0;
  for (const auto& [key, value] : list) bytes += 1 + 2 + key.size() + 2 + value.size();
  return bytes;
}

::mqtt::properties to_paho(const UserProperties& list) {
  ::mqtt::properties out;
  for (const auto& [key, value] : list) out.add({::mqtt::property::USER_PROPERTY, key, value});
  return out;
}

std::string text_of(const MQTTLenString& text) {
  return text.data ? std::string(text.data, static_cast<std::size_t>(text.len)) : std::string();
}

MqttMessage from_paho(const ::mqtt::message& message) {
  const auto& payload = message.get_payload_ref();
  MqttMessage out;
  out.topic = message.get_topic();
  const auto bytes = as_bytes({payload.data(), payload.size()});
  out.payload.assign(bytes.begin(), bytes.end());
  out.retained = message.is_retained();
  out.duplicate = message.is_duplicate();
  // By hand: ::mqtt::get() looks for the i-th from the first on.
  const MQTTProperties& list = message.get_properties().c_struct();
  for (int i = 0; i < list.count && out.properties.size() < user_properties_max; ++i)
    if (list.array[i].identifier == MQTTPROPERTY_CODE_USER_PROPERTY)
      out.properties.emplace_back(text_of(list.array[i].value.data), text_of(list.array[i].value.value));
  return out;
}

// What an event takes in the inbox.
std::size_t bytes_of(const Event& event) {
  const auto* const message = std::get_if<MqttMessage>(&event);
  if (!message) return 0;  // the server's window bounds how many there are
  std::size_t bytes = sizeof(Event) + message->payload.size() + message->topic.size();
  for (const auto& [key, value] : message->properties) bytes += sizeof key + key.size() + sizeof value + value.size();
  return bytes;
}

}  // namespace

// Two halves: the inbox, which Paho's threads fill under `mutex`, and everything else, which only the
// loop's thread touches. Paho calls back under a lock of its own that publish() needs too, so that
// nothing may be held across a call into Paho.
struct MqttClient::State : std::enable_shared_from_this<MqttClient::State> {
  State(Loop& owner, MqttOptions chosen, MqttHandlers given)
      : loop(owner),
        options(std::move(chosen)),
        handlers(std::move(given)),
        alarm(owner, [this] { on_alarm(); }),
        probe(owner, options.proxy),
        relay(owner, options.proxy, options.segment_bytes),
        retry(options) {
    connecting.state = subscribing.state = publishing.state = this;
  }

  // --- Paho's threads ---
  struct ConnectListener : ::mqtt::iaction_listener {
    State* state = nullptr;
    void on_success(const ::mqtt::token& token) override {
      const auto answer = token.get_connect_response();
      state->put(Accepted{number_of(token), limits_of(answer.get_properties())});
    }
    void on_failure(const ::mqtt::token& token) override { state->put(NotAccepted{number_of(token), code_of(token)}); }
  };
  struct SubscribeListener : ::mqtt::iaction_listener {
    State* state = nullptr;
    void on_success(const ::mqtt::token& token) override {
      Subscribed event{number_of(token), {}, {}};
      const auto asked = token.get_topics();
      const auto reasons = reasons_of(token);
      for (std::size_t i = 0; asked && i < asked->size(); ++i)
        event.answers.emplace_back((*asked)[i], i < reasons.size() ? reasons[i] : mqtt::unknown_reason);
      state->put(std::move(event));
    }
    // Also where the one filter of a SUBSCRIBE is refused.
    void on_failure(const ::mqtt::token& token) override {
      Subscribed event{number_of(token), {}, {}};
      const auto reason = static_cast<int>(token.get_reason_code());
      const auto asked = token.get_topics();
      if (reason < mqtt::first_failure_reason || !asked)
        event.failure = failure_of(token);
      else
        for (std::size_t i = 0; i < asked->size(); ++i) event.answers.emplace_back((*asked)[i], reason);
      state->put(std::move(event));
    }
  };
  struct PublishListener : ::mqtt::iaction_listener {
    State* state = nullptr;
    void on_success(const ::mqtt::token& token) override {
      state->put(Answered{number_of(token), static_cast<int>(token.get_reason_code())});
    }
    void on_failure(const ::mqtt::token& token) override {
      const auto reason = static_cast<int>(token.get_reason_code());
      state->put(Answered{number_of(token), reason >= mqtt::first_failure_reason ? reason : -1});
    }
  };

  void put(Event event) {
    const std::scoped_lock lock(mutex);
    const std::size_t bytes = bytes_of(event);
    if (bytes > 0 && inbox_bytes + bytes > inbox_bytes_max) {
      dropped_in_inbox += 1;
      return;
    }
    inbox_bytes += bytes;
    inbox.push_back(std::move(event));
    if (!drain_posted) post_drain();
  }

  // Under `mutex`.
  void post_drain() {
    drain_posted = true;
    loop.post([self = weak_from_this()] {
      if (const auto state = self.lock()) state->drain();
    });
  }

  // --- the loop's thread ---
  void drain() {
    std::uint64_t dropped = 0;
    {
      const std::scoped_lock lock(mutex);
      for (; !inbox.empty() && draining.size() < turn_max; inbox.pop_front()) {
        inbox_bytes -= bytes_of(inbox.front());
        draining.push_back(std::move(inbox.front()));
      }
      drain_posted = false;
      if (!inbox.empty()) post_drain();
      std::swap(dropped, dropped_in_inbox);
    }
    if (dropped > 0)
      LOG(error, "mqtt {}: dropped {} messages: this process cannot keep up", options.client_id, dropped);
    const auto keep = shared_from_this();  // a handler may destroy the client
    for (auto& event : draining) {
      if (closed) break;
      std::visit([this](auto& e) { handle(e); }, event);
    }
    draining.clear();
  }

  void handle(MqttMessage& message) {
    if (phase == Phase::subscribing) return early.push_back(std::move(message));
    if (handlers.message) handlers.message(std::move(message));
  }

  void handle(const Answered& answer) {
    // The ticket has been through Paho as a pointer, which may have only 32 bits. It is a recent one.
    const std::uint64_t ticket = next_ticket - static_cast<std::uintptr_t>(next_ticket - answer.ticket);
    if (ticket < first_ticket || !accepted()) return;  // of a connection that is gone
    if (in_flight > 0) --in_flight;
    if (answer.reason < 0) return;  // the connection breaks, and `disconnected` says so
    if (handlers.published) handlers.published(ticket, answer.reason);
  }

  void handle(const Accepted& accepted) {
    if (accepted.of != connection || phase != Phase::connecting) return;
    limits = accepted.limits;
    // Paho 1.3.12 ignores the server's keep-alive, and cannot change its own on an open connection.
    if (limits.keep_alive && *limits.keep_alive < keep_alive) {
      keep_alive = keep_alive_below(*limits.keep_alive);
      return connect_on_other_terms();
    }
    window = std::max<std::size_t>(1, std::min(options.in_flight_max, limits.receive_maximum));
    no_delay(options.relayed ? relay_port : options.port);
    phase = Phase::subscribing;
    subscribing_since = boottime_now();
    subscriptions.begin();
    subscribe_to(subscriptions.filters());
  }

  void connect_on_other_terms() {
    phase = Phase::idle;
    hurried = true;
    drop_connection();
    alarm.wake_at(boottime_now() + other_terms_pause);
  }

  void subscribe_to(const std::vector<std::string>& wanted) {
    for (const std::vector<std::string>& group : subscriptions.ask(wanted, limits)) {
      ::mqtt::iasync_client::qos_collection levels;
      for (const std::string& filter : group) levels.push_back(qos_of_filter.at(filter));
      try {
        paho->subscribe(::mqtt::string_collection::create(group), levels, as_context(connection), subscribing);
      } catch (const ::mqtt::exception&) {
        return lost_without_a_word();
      }
    }
    subscriptions_answered();
  }

  void handle(const Subscribed& subscribed) {
    if (subscribed.of != connection || !accepted()) return;
    if (!subscribed.failure.empty()) return ended(not_connected(options, "subscribe: " + subscribed.failure));
    for (const auto& [filter, reason] : subscribed.answers)
      if (subscriptions.answered(filter, reason) && accepted()) subscribe_to({filter});
    if (accepted()) subscriptions_answered();
  }

  void subscriptions_answered() {
    if (!subscriptions.all_answered()) return;
    if (phase == Phase::subscribing) ready();
    if (closed) return;
    tell_refused();
    if (!closed && phase == Phase::ready && !subscriptions.refused().empty())
      alarm.wake_at(boottime_now() + options.refused_pause);
  }

  void tell_refused() {
    const auto news = subscriptions.news();
    if (!news) return;
    if (!news->sentence.empty()) LOG(warning, "mqtt {}: subscriptions: {}", options.client_id, news->sentence);
    if (handlers.refused) handlers.refused(news->sentence, news->filters);
  }

  // A round of questions that takes long is not joined by the next one; its last answer sets the alarm.
  void ask_again() {
    if (!subscriptions.all_answered()) return;
    const auto again = subscriptions.refused();
    if (!again.empty()) subscribe_to(again);
  }

  void handle(const Broken& event) {
    if (event.of != connection || !accepted()) return;
    event.why.empty() ? lost_without_a_word() : ended(event.why);
  }

  void lost_without_a_word() { ended(retry.lost(boottime_now())); }

  // A connection that the server had accepted is over. The relay closes Paho's end only after the server's, so if it is
  // still open, Paho gave up on a silent path.
  void ended(const std::string& why) {
    const std::string cause = subscriptions.connection_ended();
    const bool path = options.relayed && !server_said_goodbye.exchange(false) && !relay.closed_by_server();
    broken(cause.empty() ? why : not_connected(options, cause), path ? Culprit::path : Culprit::server);
  }

  void handle(const NotAccepted& event) {
    if (event.of != connection || phase != Phase::connecting) return;
    if (options.will && will.weaken(event.code)) return connect_on_other_terms();
    if (event.code > 0) return broken(connect_refused(options, event.code));
    if (boottime_now() - attempted_at >= timeout()) return broken(not_connected(options, no_answer));
    const Duration delay{4 * timeouts->round_trip().value()};
    alarm.wake_at(boottime_now() + timeouts->silence() + delay);
    phase = Phase::probing;
    const auto found = [self = weak_from_this()](const std::string& why) {
      const auto state = self.lock();
      if (state && !state->closed && state->phase == Phase::probing) state->broken(state->retry.failed(why));
    };
    probe.start({options.host, options.port}, options.tls, found, delay);
  }

  void ready() {
    phase = Phase::ready;
    hurried = false;
    // In a crowd, the time shows the server's queue rather than the link.
    const Duration took = boottime_now() - subscribing_since;
    timeouts->succeeded(subscribing_since < crowded_until ? std::min(took, timeouts->round_trip()) : took);
    retry.ready(attempted_at);  // on a slow link, the handshake is much of a connection's life
    in_flight = 0;
    first_ticket = next_ticket;
    alarm.wake_at(never);
    if (const std::string lacks = limits.shortfall({}); std::exchange(shortfall, lacks) != lacks && !lacks.empty())
      LOG(warning, "{}: {}", address_of(options), lacks);
    if (handlers.connected) handlers.connected();
    // Mosquitto sends what is retained before its SUBACK.
    for (auto& message : std::exchange(early, {}))
      if (!closed && handlers.message) handlers.message(std::move(message));
  }

  void broken(const std::string& why, Culprit culprit = Culprit::server) {
    phase = Phase::idle;
    hurried = false;
    probe.cancel();
    in_flight = 0;
    early.clear();
    drop_connection();
    relay.close();
    alarm.wake_at(retry.over(boottime_now(), culprit));
    if (handlers.disconnected) handlers.disconnected(why);
  }

  // Whatever Paho still believes of this connection: it shall not go on with it behind our back.
  void drop_connection() {
    try {
      if (paho->is_connected()) paho->disconnect(0);
    } catch (const ::mqtt::exception&) {
      // It was gone already.
    }
  }

  void on_alarm() {
    if (phase == Phase::idle) return attempt();
    if (phase == Phase::yielding) return connect();
    if (phase == Phase::ready) return ask_again();
    if (phase == Phase::probing) return broken(not_connected(options, no_answer));
    if (boottime_now() >= give_up_at) return broken(not_connected(options, slow_handshake));
    if (boottime_now() < handshake_deadline()) return alarm.wake_at(std::min(handshake_deadline(), give_up_at));
    timeouts->timed_out();
    broken(not_connected(options, no_answer));
  }

  // A handshake on a slow link may take long, as long as the server's bytes keep arriving.
  Instant handshake_deadline() const {
    const Instant silent_at = std::max(attempted_at, relay.heard_at()) + timeouts->silence();
    return std::min(std::max(silent_at, retry.extended_deadline(attempted_at)),
                    attempted_at + HandshakeTimeouts::total);
  }

  // Paho's own timeout. It cannot see whether bytes arrive, so behind the relay ours comes first.
  Duration timeout() const { return options.relayed ? HandshakeTimeouts::total : connect_timeout; }

  void hurry() {
    if (std::exchange(hurried, true)) return;
    if (phase == Phase::idle || phase == Phase::yielding) alarm.wake_at(boottime_now());
  }

  void attempt() {
    ++connection;
    server_said_goodbye = reached_server = false;
    if (!options.relayed) return connect();
    phase = Phase::dialling;
    const auto opened = [weak = weak_from_this()](const Result<LoopbackRelay::Door>& door) {
      if (const auto state = weak.lock(); state && !state->closed) state->dialled(door);
    };
    relay.dial({options.host, options.port}, opened, timeouts->dial());
  }

  void dialled(const Result<LoopbackRelay::Door>& door) {
    if (!door) {
      const std::string& error = door.error().what;
      if (is_dial_timeout(error)) timeouts->timed_out();
      const bool host_answered = dial_failure(error) == DialFailure::refused;
      return broken(not_connected(options, dial_problem(error)), host_answered ? Culprit::server : Culprit::path);
    }
    relay_port = door->port;
    const std::string proxy = fmt::format("{}@127.0.0.1:{}", door->login, door->port);
    // Both mean plain HTTP. Paho 1.3.12 understands only these schemes here, and 1.3.14 insists on one.
    connect_options.set_http_proxy("http://" + proxy);
    connect_options.set_https_proxy("https://" + proxy);
    if (hurried || retry.head_start() == Duration{0}) return connect();
    phase = Phase::yielding;
    alarm.wake_at(boottime_now() + retry.head_start());
  }

  void connect() {
    // Before 1.3.17, a client that connects again leaks the proxy's former address. Only its end frees that.
    if (options.relayed && std::exchange(paho_is_used, true)) make_paho();
    phase = Phase::connecting;
    reached_server = true;
    attempted_at = boottime_now();
    crowded_until = retry.server_failed() ? retry.extended_deadline(attempted_at) : Instant{};
    give_up_at = retry.give_up_at(attempted_at + Duration{5 * timeouts->round_trip().value()});
    alarm.wake_at(std::min(handshake_deadline(), give_up_at));
    connect_options.set_keep_alive_interval(std::chrono::milliseconds(to_millis(keep_alive)));
    if (const auto& last = options.will)
      connect_options.set_will_message(::mqtt::message(last->topic, last->payload.data(), last->payload.size(),
                                                       will.qos_1 ? 1 : 0, last->retain && will.retain));
    try {
      paho->connect(connect_options, as_context(connection), connecting);
    } catch (const ::mqtt::exception& error) {
      broken(not_connected(options, error.what()));
    }
  }

  void make_paho() {
    const ::mqtt::create_options create = [] {
      ::mqtt::create_options made(MQTTVERSION_5);
      made.set_send_while_disconnected(false);
      made.set_max_buffered_messages(receive_maximum_default);  // it counts while connected too; the window is ours
      return made;
    }();
    start_paho();
    paho = std::make_unique<::mqtt::async_client>(paho_address(), options.client_id, create);
    paho->set_message_callback([this](const ::mqtt::const_message_ptr& message) { put(from_paho(*message)); });
    paho->set_connection_lost_handler([this](const std::string&) { lost(""); });
    paho->set_disconnected_handler([this](const ::mqtt::properties& properties, ::mqtt::ReasonCode reason) {
      server_said_goodbye = true;
      const auto words = ::mqtt::property::REASON_STRING;
      lost(with_detail(session_ended(options, static_cast<int>(reason)),
                       properties.contains(words) ? ::mqtt::get<std::string>(properties, words) : ""));
    });
  }

  void start() {
    if (const auto warning = clear_text_password(options); !warning.empty()) LOG(warning, "{}", warning);
    make_paho();
    // No v5 properties here: Paho C++ 1.2.0 passes this object on by value, and a copy keeps a dangling
    // pointer to them. None are needed: an absent session expiry is 0, an absent receive maximum 65,535.
    connect_options.set_mqtt_version(MQTTVERSION_5);
    connect_options.set_clean_start(true);
    connect_options.set_automatic_reconnect(false);
    connect_options.set_connect_timeout(std::chrono::milliseconds(to_millis(timeout())));
    connect_options.set_max_inflight(receive_maximum_default);
    if (!options.user.empty()) connect_options.set_user_name(options.user);
    if (!options.password.empty()) connect_options.set_password(options.password);
    if (options.tls.on) use_tls();
    attempt();
  }

  // Behind the relay, Paho only checks the certificate against this host. It would take an IPv6 address's opening
  // bracket for a part of the name.
  std::string paho_address() const {
    const char* const scheme = options.tls.on ? "ssl" : "tcp";
    if (!options.relayed) return fmt::format("{}://{}", scheme, text::host_and_port(options.host, options.port));
    const std::string& name = options.tls.server_name.empty() ? options.host : options.tls.server_name;
    return fmt::format("{}://{}:{}", scheme, name, options.port);
  }

  void use_tls() {
    ::mqtt::ssl_options tls;
    tls.set_enable_server_cert_auth(true);
    tls.set_verify(true);  // the host's name too
    if (!options.tls.ca_file.empty()) tls.set_trust_store(options.tls.ca_file);
    if (!options.tls.certificate_file.empty()) {
      tls.set_key_store(options.tls.certificate_file);
      tls.set_private_key(options.tls.key_file);
    }
    connect_options.set_ssl(std::move(tls));
  }

  // Called on Paho's threads, which know of one connection at a time.
  void lost(const std::string& why) { put(Broken{connection.load(), why}); }

  // yielding: the server has taken the connection, and others have their head start.
  // probing: the connection failed, and nobody knows yet why.
  enum class Phase : unsigned char { idle, dialling, yielding, connecting, probing, subscribing, ready };

  bool accepted() const { return phase == Phase::subscribing || phase == Phase::ready; }

  Loop& loop;
  const MqttOptions options;
  MqttHandlers handlers;
  std::unique_ptr<::mqtt::async_client> paho;
  ::mqtt::connect_options connect_options;
  ConnectListener connecting;
  SubscribeListener subscribing;
  PublishListener publishing;
  Alarm alarm;
  ConnectProbe probe;
  LoopbackRelay relay;
  std::uint16_t relay_port = 0;
  MqttRetry retry;
  const std::shared_ptr<HandshakeTimeouts> timeouts =
      options.timeouts ? options.timeouts : std::make_shared<HandshakeTimeouts>();
  mqtt::ServerLimits limits;
  mqtt::WillStrength will;
  Duration keep_alive = options.keep_alive;
  std::string shortfall;  // as it was logged last
  std::map<std::string, int> qos_of_filter;
  std::atomic<bool> server_said_goodbye = false;
  mqtt::Subscriptions subscriptions;
  std::vector<Event> draining;
  std::vector<MqttMessage> early;  // between CONNACK and `connected`; the server's own window bounds it
  Phase phase = Phase::idle;
  std::atomic<std::uint64_t> connection = 0;
  Instant attempted_at{}, subscribing_since{}, crowded_until{}, give_up_at = never;
  std::uint64_t next_ticket = 1, first_ticket = 1;
  std::size_t window = 0, in_flight = 0;
  bool hurried = false, reached_server = false;  // of the latest attempt
  bool paho_is_used = false, closed = false;

  std::mutex mutex;
  std::deque<Event> inbox;
  std::size_t inbox_bytes = 0;
  std::uint64_t dropped_in_inbox = 0;
  bool drain_posted = false;
};

MqttClient::MqttClient(Loop& loop, MqttOptions options, MqttHandlers handlers)
    : state_(std::make_shared<State>(loop, std::move(options), std::move(handlers))) {}

MqttClient::~MqttClient() {
  state_->closed = true;
  state_->alarm.wake_at(never);
  if (!state_->paho) return;
  try {
    // DISCONNECT has to leave before the object goes: without it the server publishes the will.
    if (state_->paho->is_connected()) state_->paho->disconnect(0)->wait_for(std::chrono::seconds(1));
  } catch (const ::mqtt::exception&) {
    // It was not connected any more.
  }
  state_->relay.close();
  state_->paho.reset();
}

void MqttClient::start() {
  ASSERT(!state_->paho);
  state_->start();
}

void MqttClient::subscribe(std::string filter, int qos) {
  auto& s = *state_;
  s.qos_of_filter[filter] = qos;
  const bool added = s.subscriptions.add(filter);
  if (!added || !s.accepted()) return;
  s.subscribe_to({std::move(filter)});
}

void MqttClient::unsubscribe(const std::string& filter) {
  auto& s = *state_;
  const bool known = s.subscriptions.remove(filter);
  s.qos_of_filter.erase(filter);
  s.tell_refused();
  if (!known || !s.accepted()) return;
  try {
    s.paho->unsubscribe(filter);
  } catch (const ::mqtt::exception& error) {
    s.broken(fmt::format("unsubscribe: {}", error.what()));
  }
}

void MqttClient::hurry() { state_->hurry(); }

bool MqttClient::connected() const { return state_->phase == State::Phase::ready; }

std::size_t MqttClient::places() const {
  const auto& s = *state_;
  return connected() && s.in_flight < s.window ? s.window - s.in_flight : 0;
}

Result<std::uint64_t> MqttClient::publish(const std::string& topic, Bytes payload, bool retain,
                                          const UserProperties& properties, int qos) {
  auto& s = *state_;
  if (!connected()) return Error{Code::closed, "publish " + topic + ": not connected"};
  if (places() == 0) return Error{Code::full, "publish " + topic + ": the send window is full"};
  const std::uint64_t ticket = s.next_ticket++;
  ++s.in_flight;  // before Paho, whose thread may answer first
  if (!s.limits.fits(topic, encoded_bytes(properties), payload.size())) {
    s.put(Answered{ticket, mqtt::reason::packet_too_large});
    return ticket;
  }
  try {
    const auto message = ::mqtt::message::create(topic, payload.data(), payload.size(), s.limits.qos_1 ? qos : 0,
                                                 retain && s.limits.retain, to_paho(properties));
    s.paho->publish(message, as_context(ticket), s.publishing);
  } catch (const ::mqtt::exception& error) {
    --s.in_flight;
    return Error{Code::closed, "publish " + topic + ": " + error.what()};
  }
  return ticket;
}

Result<std::uint64_t> MqttClient::publish_unconfirmed(const std::string& topic, Bytes payload,
                                                      const UserProperties& properties, bool retain) {
  auto& s = *state_;
  if (!connected()) return Error{Code::closed, "publish " + topic + ": not connected"};
  if (!s.limits.fits(topic, encoded_bytes(properties), payload.size()))
    return Error{Code::invalid, "publish " + topic + ": above the server's packet limit"};
  try {
    s.paho->publish(::mqtt::message::create(topic, payload.data(), payload.size(), 0, retain && s.limits.retain,
                                            to_paho(properties)));
  } catch (const ::mqtt::exception& error) {
    return Error{Code::closed, "publish " + topic + ": " + error.what()};
  }
  return s.next_ticket++;
}

const mqtt::ServerLimits& MqttClient::limits() const { return state_->limits; }
bool MqttClient::server_failed() const { return state_->retry.server_failed(); }
bool MqttClient::reached_server() const { return state_->reached_server; }
Instant MqttClient::crowded_until() const { return state_->crowded_until; }
Transfer MqttClient::transfer() const { return state_->relay.transfer(); }
PathSigns MqttClient::path_signs() const { return state_->relay.path_signs(); }
void MqttClient::discard_unsent() { state_->relay.discard_unsent(); }

}  // namespace edgelog::io
