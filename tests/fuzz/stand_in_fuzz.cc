// Devices at an input without a server. Behind its first byte, the input is a row of steps: a byte that chooses what
// happens, then a length and that many bytes which a device sends. A step may add 64 KiB of filling, since only packets
// above 160 KiB pass in parts.
//
// After an odd first byte, one device meets the whole input with its login (login_check.h). Otherwise two devices meet
// only ProxySession and StandIn, under a clock that the steps move. They must get only well-formed packets, never the
// other one's message, and the stored sessions must be readable.
#include <array>
#include <memory>

#include "edge-agent/proxy/proxy_session.h"
#include "edge-agent/proxy/stand_in.h"
#include "tests/fuzz/login_check.h"

namespace {

using namespace edgelog;
using namespace edgelog::agent;
using Phase = ProxySession::Phase;

constexpr std::string_view own_topic = "own", own_payload = "from the agent";
const Buffer filling(64 << 10, std::byte{'x'});

// Takes a step off `rest`: what happens, and what is sent.
std::pair<unsigned, Bytes> take_step(Bytes& rest) {
  const auto step = std::to_integer<unsigned>(rest[0]);
  const Bytes sent = rest.subspan(2, std::min(std::to_integer<std::size_t>(rest[1]), rest.size() - 2));
  rest = rest.subspan(2 + sent.size());
  return {step, sent};
}

class FuzzedDevice {
 public:
  FuzzedDevice(DeviceSessions& sessions, std::uint64_t number, Instant now)
      : sessions_(sessions),
        number_(number),
        session_({64, [](std::string_view topic) { return topic.starts_with('e'); },
                  [this](std::string_view) { return in_flight_; }, [](std::string_view, std::uint8_t) {}},
                 now) {}

  void send(Instant now, Bytes data) { session_.from_device(now, data); }
  void close_socket() { session_.device_closed(); }
  void replace(bool clean_start) { session_.replace(clean_start); }
  bool closed() const { return session_.phase() == Phase::closed; }

  void commit() {
    while (in_flight_->next() != nullptr) in_flight_->taken(1);
    Buffer acks;
    in_flight_->durable(1, acks);
    if (stand_in_) session_.acknowledge(acks);
  }

  void command() {
    if (sessions_.subscribers_of(own_topic).contains(number_) && stand_in_->has_room(own_topic, as_bytes(own_payload)))
      stand_in_->deliver(own_topic, as_bytes(own_payload), true);
  }

  void serve(Instant now) {
    for (bool more = true; more;) {
      session_.advance(now);
      if (session_.phase() == Phase::introduced) log_in(now);
      more = stand_in_ && exchange(now);
      check_output(session_.take_for_device());
    }
    if (closed()) sessions_.close(number_, now);
  }

 private:
  void log_in(Instant now) {
    if (const auto objection = StandIn::objection_to(session_.hello()))
      return session_.dismiss(objection->reason, objection->what);
    session_.connect(false);
    stand_in_.emplace(sessions_, number_, session_.hello(), std::to_string(number_), now);
  }

  bool exchange(Instant now) {
    stand_in_->receive(now, session_.take_for_server());
    const Buffer answers = stand_in_->take_answers();
    ASSERT(session_.from_server(now, answers) == answers.size());
    const auto objection = stand_in_->take_objection();
    if (objection) session_.dismiss(objection->reason, objection->what);
    ASSERT(session_.take_fault().find("from the server that are no MQTT") == std::string::npos);
    return !answers.empty() || objection;
  }

  void check_output(const Buffer& output) const {
    for (Bytes rest = output; !rest.empty();) {
      const mqtt::Cut cut = mqtt::cut_packet(rest, mqtt::packet_bytes_limit);
      ASSERT(cut.result == mqtt::Cut::Result::packet);
      mqtt::Publish message;
      if (cut.frame.type == mqtt::Type::publish)
        ASSERT(decode(cut.frame, session_.hello().version(), message) && as_text(message.payload) == own_payload);
      rest = rest.subspan(cut.bytes);
    }
  }

  DeviceSessions& sessions_;
  const std::uint64_t number_;
  const std::shared_ptr<InFlight> in_flight_ = std::make_shared<InFlight>();
  ProxySession session_;
  std::optional<StandIn> stand_in_;
};

void check_stored(const InputNotes& notes) {
  DeviceSessions restored;
  restored.restore(notes, Instant{});
  std::uint64_t connection = 0;
  for (const auto& [key, value] : notes.values()) {
    mqtt::Reader names(as_bytes(key), mqtt::Version::v5);
    std::string_view user, client_id;
    names.text(user);
    names.text(client_id);
    ASSERT(restored.open({std::string(user), std::string(client_id)}, {++connection, false, 1}, Instant{}));
  }
}

void fuzz_sessions(Bytes rest) {
  DeviceSessions sessions(2048);
  InputNotes notes;
  std::array<std::optional<FuzzedDevice>, 2> devices;
  std::uint64_t connections = 0, fillings = 0;
  Instant now{};
  while (rest.size() >= 2) {
    const auto [step, sent] = take_step(rest);
    auto& device = devices[step & 1];
    if (!device || device->closed()) device.emplace(sessions, ++connections, now);
    device->send(now, sent);
    device->serve(now);
    if ((step & 32) != 0 && fillings++ < 8) device->send(now, filling), device->serve(now);
    if ((step & 64) != 0) device->replace((step & 128) != 0);
    if ((step & 2) != 0) device->commit();
    if ((step & 4) != 0) device->command();
    if ((step & 8) != 0) device->close_socket();
    if ((step & 16) != 0) sessions.expire(now = now + seconds(40));
    device->serve(now);
    notes.apply(sessions.take_changes());
  }
  check_stored(notes);
}

void fuzz_login(Bytes rest, bool neighbour) {
  login_check::Site site(neighbour);
  for (int steps = 0, fillings = 0; rest.size() >= 2 && steps < 32; ++steps) {
    const auto [step, sent] = take_step(rest);
    site.send(sent);
    if ((step & 32) != 0 && fillings++ < 4) site.send(filling);
    if ((step & 16) == 0) site.await_connack();
    if ((step & 2) != 0) site.commit();
    if ((step & 4) != 0) site.command();
    if ((step & 8) != 0) break;
  }
  site.close_socket();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  [[maybe_unused]] static const bool quiet = (log::start("fuzz", log::Level::error), true);
  if (size == 0) return 0;
  const Bytes steps(reinterpret_cast<const std::byte*>(data) + 1, size - 1);
  (data[0] & 1) != 0 ? fuzz_login(steps, (data[0] & 2) != 0) : fuzz_sessions(steps);
  return 0;
}
