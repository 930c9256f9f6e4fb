// Devices at an input without a server: ProxySession and StandIn as the agent joins them. The input is a row of steps,
// each a byte that chooses one of two devices and what happens, then a length and that many bytes which it sends.
// A step may add 64 KiB of filling, since only packets above 160 KiB pass in parts.
// A device must get only well-formed packets, never another one's message, and the stored sessions must be readable.
#include <array>
#include <memory>

#include "edge-agent/proxy/proxy_session.h"
#include "edge-agent/proxy/stand_in.h"

namespace {

using namespace edgelog;
using namespace edgelog::agent;
using Phase = ProxySession::Phase;

constexpr std::string_view own_topic = "own", own_payload = "from the agent";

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

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  DeviceSessions sessions(2048);
  InputNotes notes;
  std::array<std::optional<FuzzedDevice>, 2> devices;
  static const Buffer filling(64 << 10, std::byte{'x'});
  std::uint64_t connections = 0, fillings = 0;
  Instant now{};
  for (Bytes rest(reinterpret_cast<const std::byte*>(data), size); rest.size() >= 2;) {
    const auto step = std::to_integer<unsigned>(rest[0]);
    const Bytes sent = rest.subspan(2, std::min(std::to_integer<std::size_t>(rest[1]), rest.size() - 2));
    rest = rest.subspan(2 + sent.size());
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
  return 0;
}
