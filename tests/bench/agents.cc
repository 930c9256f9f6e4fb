// edgelog-agents: stands between one gateway and thousands of synthetic agents, in the place of Mosquitto, so that a
// gateway can be measured on a machine of two cores. It keeps Mosquitto's limits: so many messages unacknowledged at
// the gateway, so many more waiting, and what is beyond is dropped in silence. Used by tests/bench/run.py.
#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/prng.h"
#include "common/io/loop.h"
#include "common/mqtt/packets.h"
#include "common/uplink/names.h"
#include "common/uplink/site_list.h"
#include "tests/bench/fleet.h"

namespace edgelog::bench {
namespace {

constexpr std::size_t unacknowledged_max = 1000, queued_max = 50'000;  // as deploy/mosquitto.py sets them
constexpr std::size_t packet_bytes_max = 1 << 20;
const Bytes online = as_bytes("online");
const Buffer no_properties;

// The gateway's connection, and the little of an MQTT server that it needs.
class Server {
 public:
  Server(std::uint16_t port, const FleetPlan& plan)
      : plan_(plan), fleet_(plan, [this](const std::string& topic, std::int32_t partition, Bytes batch) {
          publish(topic, partition, batch);
        }) {
    const int listener = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const int on = 1;
    ::setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_port = htons(port);
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    if (::bind(listener, reinterpret_cast<sockaddr*>(&at), sizeof at) != 0 || ::listen(listener, 1) != 0) return;
    std::puts("listening");
    std::fflush(stdout);
    gateway_ = ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
    ::close(listener);
    ::setsockopt(gateway_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  }
  ~Server() {
    if (gateway_ >= 0) ::close(gateway_);
  }

  // Until all is answered, or the time is over. False: the gateway is gone.
  bool run(Duration time) {
    const Instant until = io::boottime_now() + time;
    while (gateway_ >= 0 && !fleet_.done() && io::boottime_now() < until) {
      const Instant now = io::boottime_now();
      const Instant next = fleet_.began() ? fleet_.tick(now) : never;
      if (!write()) return false;
      pollfd one{gateway_, static_cast<short>(POLLIN | (out_.size() > written_ ? POLLOUT : 0)), 0};
      const std::int64_t timeout =
          std::clamp<std::int64_t>(next == never ? 100 : (next - now).value() / 1'000'000, 0, 100);
      if (::poll(&one, 1, static_cast<int>(timeout)) > 0 && (one.revents & (POLLIN | POLLHUP)) != 0 && !read())
        return false;
    }
    return gateway_ >= 0;
  }
  const FleetCount& count() const { return fleet_.count(); }
  std::uint64_t dropped() const { return dropped_; }
  double seconds_taken() const { return static_cast<double>((io::boottime_now() - began_at_).value()) / 1e9; }

 private:
  struct Queued {
    std::string topic;
    std::int32_t partition;
    Buffer batch;
  };

  void publish(const std::string& topic, std::int32_t partition, Bytes batch) {
    if (unacknowledged_ < unacknowledged_max) return send(topic, partition, batch);
    if (queue_.size() >= queued_max)
      ++dropped_;
    else
      queue_.push_back({topic, partition, Buffer(batch.begin(), batch.end())});
  }
  void send(const std::string& topic, std::int32_t partition, Bytes payload) {
    send_with(topic, partition >= 0 ? partition_property(partition) : no_properties, payload);
  }
  void send_with(const std::string& topic, const Buffer& properties, Bytes payload) {
    ++unacknowledged_;
    mqtt::Publish packet;
    packet.qos = mqtt::Qos::at_least_once;
    packet.topic = topic;
    packet.id = static_cast<std::uint16_t>(last_id_++ % 65'535 + 1);
    packet.properties.others = properties;
    packet.payload = payload;
    mqtt::encode(packet, mqtt::Version::v5, out_);
  }
  const Buffer& partition_property(std::int32_t partition) {
    Buffer& known = properties_[partition];
    if (known.empty()) {
      mqtt::Properties made;
      mqtt::add_user_property(made, "p", std::to_string(partition));
      known = made.others;
    }
    return known;
  }

  bool write() {
    while (written_ < out_.size()) {
      const ssize_t n = ::send(gateway_, out_.data() + written_, out_.size() - written_, MSG_NOSIGNAL);
      if (n < 0) return errno == EAGAIN;
      written_ += static_cast<std::size_t>(n);
    }
    out_.clear();
    written_ = 0;
    return true;
  }
  bool read() {
    const std::size_t had = in_.size();
    in_.resize(had + (256 << 10));
    const ssize_t n = ::recv(gateway_, in_.data() + had, in_.size() - had, 0);
    in_.resize(had + static_cast<std::size_t>(std::max<ssize_t>(n, 0)));
    if (n <= 0) return n < 0 && errno == EAGAIN;
    std::size_t used = 0;
    for (;;) {
      const mqtt::Cut cut = mqtt::cut_packet(Bytes(in_).subspan(used), packet_bytes_max);
      if (cut.result == mqtt::Cut::Result::incomplete) break;
      if (cut.result != mqtt::Cut::Result::packet || !take(cut.frame)) return false;
      used += cut.frame.whole.size();
    }
    in_.erase(in_.begin(), in_.begin() + static_cast<std::ptrdiff_t>(used));
    return true;
  }

  template <class P>
  void answer(const P& packet) {
    mqtt::encode(packet, mqtt::Version::v5, out_);
  }
  bool take(const mqtt::Frame& frame) {
    switch (frame.type) {
      case mqtt::Type::connect: answer(mqtt::Connack{}); return true;
      case mqtt::Type::puback: acknowledged(); return true;
      case mqtt::Type::publish: return published(frame);
      case mqtt::Type::subscribe: return granted(frame);
      case mqtt::Type::unsubscribe: return true;  // all shards stay its own
      case mqtt::Type::pingreq: answer(mqtt::Pingresp{}); return true;
      default: return false;
    }
  }
  void acknowledged() {
    if (unacknowledged_ > 0) --unacknowledged_;
    if (!queue_.empty()) send_next();
  }
  void send_next() {
    const Queued next = std::move(queue_.front());
    queue_.pop_front();
    send(next.topic, next.partition, next.batch);
  }
  bool granted(const mqtt::Frame& frame) {
    mqtt::Subscribe asked;
    if (!mqtt::decode(frame, mqtt::Version::v5, asked)) return false;
    const Buffer reasons(asked.subscriptions.size(), std::byte{1});
    mqtt::Suback packet;
    packet.id = asked.id;
    packet.reasons = reasons;
    answer(packet);
    return true;
  }
  bool published(const mqtt::Frame& frame) {
    mqtt::Publish packet;
    if (!mqtt::decode(frame, mqtt::Version::v5, packet)) return false;
    mqtt::Puback taken;
    taken.id = packet.id;
    if (packet.qos != mqtt::Qos::at_most_once) answer(taken);
    constexpr std::string_view answers_to = "edgelog/1/ack/";
    if (packet.topic.starts_with(answers_to)) return told(packet.topic.substr(answers_to.size()), packet.payload);
    if (packet.retain) return true;
    send(std::string(packet.topic), -1, packet.payload);  // to itself: it checks whether it may read
    if (!std::exchange(introduced_, true)) introduce();
    return true;
  }
  bool told(std::string_view agent, Bytes payload) {
    if (uplink::Answers answers; uplink::decode(payload, answers))
      fleet_.answered(io::boottime_now(), std::string(agent), answers);
    else if (uplink::SiteList list; uplink::decode(payload, list))
      listed(list);
    else
      return uplink::is_call(payload);
    return true;
  }
  // The agents were there before the outage: the gateway knows them, and says how they shall spread their return.
  void introduce() {
    for (std::size_t i = 0; i < plan_.agents; ++i)
      queue_.push_back({uplink::state_topic(SyntheticFleet::name_of(i)), -1, Buffer(online.begin(), online.end())});
    while (unacknowledged_ < unacknowledged_max && !queue_.empty()) send_next();
    ask();
  }
  // One agent asks for all.
  void ask() {
    uplink::Heartbeat heartbeat;
    heartbeat.streams.emplace_back().topic = plan_.topic;
    mqtt::Properties question;
    for (const auto& [name, value] : uplink::properties_of(uplink::Question{seconds(900), 1, {PartitionIndex{0}}}))
      mqtt::add_user_property(question, name, value);
    send_with(uplink::heartbeat_topic(SyntheticFleet::name_of(0)), question.others, uplink::encode(heartbeat));
  }
  void listed(const uplink::SiteList& list) {
    if (fleet_.began()) return;
    if (list.topics.empty() || list.spread_ms < 3 * static_cast<std::int64_t>(plan_.agents)) return ask();
    began_at_ = io::boottime_now();
    fleet_.begin(began_at_, list.topics.front().partition_count, milliseconds(list.spread_ms));
  }

  const FleetPlan plan_;
  int gateway_ = -1;
  bool introduced_ = false;
  SyntheticFleet fleet_;
  Buffer in_, out_;
  std::size_t written_ = 0;  // of out_
  std::size_t unacknowledged_ = 0;
  std::deque<Queued> queue_;
  std::map<std::int32_t, Buffer> properties_;
  std::uint64_t last_id_ = 0, dropped_ = 0;
  Instant began_at_{};
};

std::int64_t number(int argc, char** argv, std::string_view flag, std::int64_t otherwise) {
  for (int i = 1; i + 1 < argc; i += 2)
    if (argv[i] == flag) return std::strtoll(argv[i + 1], nullptr, 10);
  return otherwise;
}

double percentile(std::vector<std::int64_t>& values, std::size_t percent) {
  if (values.empty()) return -1;
  const auto at = values.begin() + static_cast<std::ptrdiff_t>((values.size() - 1) * percent / 100);
  std::nth_element(values.begin(), at, values.end());
  return static_cast<double>(*at) / 1000;
}

}  // namespace
}  // namespace edgelog::bench

int main(int argc, char** argv) {
  using namespace edgelog;
  using namespace edgelog::bench;
  if (argc % 2 == 0 || argc < 3) {
    std::fputs(
        "edgelog-agents --port P [--agents N --events N --batches N --interval-ms N --spread-ms N --seconds N]\n",
        stderr);
    return 2;
  }
  FleetPlan plan;
  plan.agents = static_cast<std::size_t>(number(argc, argv, "--agents", 1000));
  plan.events = static_cast<std::int32_t>(number(argc, argv, "--events", 1));
  plan.batches = number(argc, argv, "--batches", 10);
  plan.interval = milliseconds(number(argc, argv, "--interval-ms", 1000));
  plan.spread = milliseconds(number(argc, argv, "--spread-ms", -1));
  plan.seed = static_cast<std::uint32_t>(io::wall_now().value());
  Server server(static_cast<std::uint16_t>(number(argc, argv, "--port", 1883)), plan);
  const bool there = server.run(seconds(number(argc, argv, "--seconds", 60)));
  FleetCount count = server.count();
  fmt::print(R"({{"seconds": {:.3f}, "sent": {}, "answered": {}, "refused": {}, "sent_again": {}, "dropped": {}, )"
             R"("p50_ms": {:.1f}, "p99_ms": {:.1f}}})"
             "\n",
             server.seconds_taken(), count.sent, count.answered, count.refused, count.sent_again, server.dropped(),
             percentile(count.latencies, 50), percentile(count.latencies, 99));
  return there ? 0 : 1;
}
