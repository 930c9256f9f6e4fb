#pragma once
// One connection to a whole input without a server, with the agent's own sockets, login check and core. Until it has
// sent a right login, it may get nothing but a refusal, store nothing, and disturb nobody. These checks hold at every
// moment, so it does not matter when the thread that hashes gets its turn.
#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <deque>
#include <optional>
#include <string>

#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "common/sasl/scram.h"
#include "edge-agent/adapters/inputs/mqtt_proxy.h"
#include "edge-agent/mapping/mapping_file.h"

namespace edgelog::agent::login_check {

// The end of a CONNECT with each user's login.
inline constexpr std::string_view door_login{"\0\4door\0\6secret", 14}, lamp_login{"\0\4lamp\0\5other", 13};

// Reads the bytes without the agent's codec. A malformed CONNECT may pass here; one without a right login may not.
inline bool begins_with_right_login(std::string_view sent) {
  if (!sent.starts_with('\x10')) return false;
  std::size_t length = 0, at = 1;
  for (bool more = true; more; ++at) {
    if (at == sent.size() || at > 4) return false;
    length |= static_cast<std::size_t>(sent[at] & 0x7f) << (7 * (at - 1));
    more = (sent[at] & 0x80) != 0;
  }
  const std::string_view body = sent.substr(at, length);
  if (body.size() < length || !(body.ends_with(door_login) || body.ends_with(lamp_login))) return false;
  const std::size_t flags_at = 3 + static_cast<std::size_t>(body[1] & 0x7f);  // behind the protocol's name and level
  return flags_at < body.size() && (body[flags_at] & 0xc0) == 0xc0;
}

inline std::string make_users_file() {
  const auto line = [](std::string_view user, const std::string& password) {
    const std::string digest = sasl::digest(sasl::Scram::sha512, password + "salt");
    return fmt::format("{}:$6${}${}\n", user, text::base64(as_bytes("salt")), text::base64(as_bytes(digest)));
  };
  const int file = ::memfd_create("users", MFD_CLOEXEC);
  ASSERT(file >= 0 && io::write_all(file, line("door", "secret") + line("lamp", "other"), "users"));
  return fmt::format("/proc/self/fd/{}", file);
}

inline Mapping make_mapping() {
  const auto document = config::Document::from_text(
      "mapping = 1\nname = 'fuzz'\n[[topic]]\npattern = 'e/{device...}'\n[[topic.event]]\nstream = 'doors'\n", "fuzz");
  ASSERT(document);
  auto mapping = read_mapping(*document);
  ASSERT(mapping);
  return std::move(*mapping);
}

struct HeldLog : EventLog {
  void commit(CommitWork work, std::function<void(CommitDone)> done) override {
    waiting.emplace_back(std::move(work), std::move(done));
  }
  void read_batch(StreamId, EventIndex, std::function<void(Result<Buffer>)>) override {}
  LogUsage usage() const override { return {0, 1 << 30, false}; }
  void finish() {
    for (; !waiting.empty(); waiting.pop_front()) {
      CommitDone result{.work = std::move(waiting.front().first)};
      for (const Op& op : result.work.transaction.ops)
        if (std::holds_alternative<Seal>(op)) result.sealed_bytes.push_back(100);
      waiting.front().second(std::move(result));
    }
  }
  std::deque<std::pair<CommitWork, std::function<void(CommitDone)>>> waiting;
};

struct DownUplink : Uplink {
  bool connected() const override { return false; }
  Result<std::uint64_t> publish(const std::string&, Bytes, std::optional<std::int32_t>, bool) override {
    return Error{Code::closed, "down"};
  }
};

class Client {
 public:
  explicit Client(std::uint16_t port) : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
    // The timer of libFuzzer can interrupt the call.
    while (::connect(socket_.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 &&
           errno != EISCONN)
      ASSERT(errno == EINTR);
    const linger reset{1, 0};  // ports in TIME_WAIT would soon run out
    ::setsockopt(socket_.get(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    const int on = 1;
    ::setsockopt(socket_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  }

  void send(Bytes data) {
    const ssize_t count = socket_ ? ::send(socket_.get(), data.data(), data.size(), MSG_DONTWAIT | MSG_NOSIGNAL) : 0;
    if (count > 0) sent += as_text(data.first(static_cast<std::size_t>(count)));
  }
  void receive() {
    for (std::array<char, 1024> piece{}; socket_;) {
      const ssize_t count = ::recv(socket_.get(), piece.data(), piece.size(), MSG_DONTWAIT);
      if (count < 0 && errno == EAGAIN) return;
      if (count <= 0) return close();
      received.append(piece.data(), static_cast<std::size_t>(count));
    }
  }
  void close() { socket_ = io::OwnedDescriptor(); }
  bool closed() const { return !socket_; }
  bool awaits_connack() const {
    const auto first = mqtt::cut_packet(as_bytes(sent), mqtt::packet_bytes_limit);
    return !closed() && received.empty() && first.result != mqtt::Cut::Result::incomplete &&
           first.result != mqtt::Cut::Result::too_large;
  }

  std::string sent, received;

 private:
  io::OwnedDescriptor socket_;
};

class Site {
 public:
  // With `neighbour`, the user door is connected already with the client id "id", and its password is remembered.
  explicit Site(bool neighbour) {
    commit();
    ASSERT(proxy_.start());
    if (neighbour) connect_neighbour();
    commits_before_ = driver_.core().counts().commits;
    client_.emplace(proxy_.port());
    run_until([this] { return fuzzed_connections() == 1; });
  }

  void send(Bytes data) { client_->send(data), run(); }
  void await_connack() {
    run_until([this] { return !client_->awaits_connack(); });
  }
  void commit() { driver_.hurry(), log_.finish(); }
  void command() {
    const bool given = proxy_.give({"own", "from the agent", {"door", "lamp"}, seconds(3600)}, [](CommandFate) {});
    ASSERT(!given || begins_with_right_login(client_->sent));
  }
  // What was sent behind a CONNECT is still taken once the login proves right, so the check must have ended.
  void close_socket() {
    client_->close();
    run();
    run_until([this] { return begins_with_right_login(client_->sent) || fuzzed_connections() == 0; });
  }

 private:
  static MqttProxyOptions proxy_options() {
    static const std::string users_file = make_users_file();
    MqttProxyOptions options;
    options.port = 0;
    options.users_file = users_file;
    return options;
  }
  static const Mapping& mapping() {
    static const Mapping made = make_mapping();
    return made;
  }
  static Moment fixed_moment() { return {Instant{1'000'000'000}, WallMillis{1'700'000'000'000}}; }
  // Payloads have a fuzzer of their own.
  static std::string_view parse(Bytes payload, JsonObject&) { return as_text(payload) == "{}" ? "" : "not valid JSON"; }

  void connect_neighbour() {
    neighbour_.emplace(proxy_.port());
    neighbour_->send(as_bytes(std::string("\x10\x1c\0\4MQTT\4\xc2\0\0\0\2id", 16).append(door_login)));
    run_until([this] { return !neighbour_->awaits_connack(); });
    ASSERT(neighbour_->received == std::string_view("\x20\2\0\0", 4));
  }
  std::int64_t fuzzed_connections() const { return proxy_.counts().connections.value() - (neighbour_ ? 1 : 0); }

  void run() {
    for (int turn = 0; turn < 12; ++turn) {
      loop_.post([] {});
      loop_.run_one();
    }
    if (neighbour_) neighbour_->receive();
    if (client_) client_->receive();
    if (client_ && !begins_with_right_login(client_->sent)) check_stranger();
  }
  void run_until(const std::function<bool()>& holds) {
    const timespec pause{0, 20'000};  // for the thread that hashes, which has a low priority
    for (int round = 0; !holds(); ++round) {
      if (round > 1) ::ppoll(nullptr, 0, &pause, nullptr);
      commit();
      run();
    }
  }

  void check_stranger() const {
    const std::string& got = client_->received;
    const bool refusal = got.size() >= 4 && got[0] == '\x20' && got[1] + 2 == std::ssize(got) && got[3] != 0;
    ASSERT(got.empty() || refusal);
    ASSERT(intake_.counts().messages.value() == 0);
    ASSERT(driver_.core().all_durable() && driver_.core().counts().commits == commits_before_);
    ASSERT(!neighbour_ || (!neighbour_->closed() && neighbour_->received.size() == 4));
  }

  io::Loop loop_;
  HeldLog log_;
  DownUplink uplink_;
  Driver driver_{{.agent = "edge-1"}, {}, 1, false, "fuzz", {log_, uplink_, fixed_moment, [](Instant) {}}};
  Intake intake_{{"devices", "site-a", "edge-1", 64}, mapping(), driver_, parse};
  MqttProxy proxy_{loop_, proxy_options(), intake_, driver_};
  std::optional<Client> neighbour_, client_;  // closed first, so that their resets end the connections
  std::uint64_t commits_before_ = 0;
};

}  // namespace edgelog::agent::login_check
