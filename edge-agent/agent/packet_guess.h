#pragma once
// The packet limit of an MQTT server that announces none. Such a server refuses a large publish, or just closes the
// connection, and one large batch would then stop all streams. A guess may be wrong and a limit may be raised, so a
// guess holds for one session, and the next one tries without it. Pure.
#include <cstddef>
#include <limits>
#include <utility>

namespace edgelog::agent {

class PacketGuess {
 public:
  static constexpr std::size_t unlimited = std::numeric_limits<std::size_t>::max();

  // The largest payload for the session that begins.
  std::size_t begin_session() { return in_force_ = std::exchange(next_, unlimited); }
  bool is_in_force() const { return in_force_ != unlimited; }

  // The server took a payload of this size. If it takes nearly the suspect size, the link is the likelier cause.
  void taken(std::size_t bytes) {
    if (bytes >= suspect_ - suspect_ / 4) strikes_ = 0;
  }
  // The connection ended while the server had not taken a payload of this size, the largest under way.
  void cut_off(std::size_t bytes) {
    if (bytes < payload_bytes_min) return;
    suspect_ = bytes;
    if (++strikes_ >= strikes_max) next_ = bytes - bytes / 4;
  }
  // The server said that this payload is too large. True if a new session would send smaller ones.
  bool refused(std::size_t bytes) {
    if (bytes < payload_bytes_min) return false;
    strikes_ = strikes_max;
    cut_off(bytes);
    return true;
  }

 private:
  static constexpr std::size_t payload_bytes_min = 4 << 10;
  static constexpr int strikes_max = 3;  // links also fail by chance

  std::size_t next_ = unlimited, in_force_ = unlimited, suspect_ = 0;
  int strikes_ = 0;
};

}  // namespace edgelog::agent
