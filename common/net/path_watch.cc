#include "common/net/path_watch.h"

#include <linux/sock_diag.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>

namespace edgelog::io {
namespace {

// Segments that arrive out of order take memory, and cannot be read.
bool holds_unreadable_segments(int socket) {
  std::array<std::uint32_t, SK_MEMINFO_VARS> memory{};
  socklen_t size = sizeof memory;
  int readable = 0;
  return ::getsockopt(socket, SOL_SOCKET, SO_MEMINFO, memory.data(), &size) == 0 &&
         ::ioctl(socket, SIOCINQ, &readable) == 0 && memory[SK_MEMINFO_RMEM_ALLOC] > 0 && readable == 0;
}

}  // namespace

void PathWatch::wrote(int socket, std::size_t bytes, Instant now) {
  constexpr std::size_t writes_between_checks = 256;
  written_ += bytes;
  undelivered_.push_back({written_, bytes});
  unanswered_since_ = std::min(unanswered_since_, now);
  if (undelivered_.size() % writes_between_checks == 0) forget_delivered(socket);
}

std::uint64_t PathWatch::forget_delivered(int socket) {
  int waiting = 0;
  if (::ioctl(socket, SIOCOUTQ, &waiting) != 0) waiting = 0;
  const std::uint64_t delivered = written_ - std::min(static_cast<std::uint64_t>(waiting), written_);
  for (; !undelivered_.empty() && undelivered_.front().end <= delivered; undelivered_.pop_front())
    largest_delivered_ = std::max(largest_delivered_, undelivered_.front().bytes);
  return delivered;
}

PathSigns PathWatch::signs(int socket, Instant now) {
  tcp_info tcp{};
  socklen_t size = sizeof tcp;
  if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &tcp, &size) != 0) return {};
  const std::uint64_t delivered = forget_delivered(socket);
  const std::size_t stuck = undelivered_.empty() ? 0 : static_cast<std::size_t>(undelivered_.front().end - delivered);
  const std::size_t begun = undelivered_.empty() ? 0 : undelivered_.front().bytes - stuck;
  return {.segment_bytes = tcp.tcpi_snd_mss,
          .stuck_bytes = stuck,
          .largest_delivered = std::max(largest_delivered_, begun),
          .largest_received = tcp.tcpi_rcv_mss,
          .repeats = tcp.tcpi_retransmits,
          .later_delivered = tcp.tcpi_sacked > 0,
          .later_received = holds_unreadable_segments(socket),
          .unanswered = unanswered_since_ == never ? Duration{0} : now - unanswered_since_};
}

}  // namespace edgelog::io
