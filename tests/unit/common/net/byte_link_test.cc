#include "common/net/byte_link.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <malloc.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <optional>
#include <string>

namespace edgelog::io {
namespace {

// The other side, without a loop: the kernel connects whoever dials, and the test reads and writes.
class Peer {
 public:
  Peer() : listener_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof at;
    EXPECT_EQ(::bind(listener_, reinterpret_cast<sockaddr*>(&at), size), 0);
    EXPECT_EQ(::getsockname(listener_, reinterpret_cast<sockaddr*>(&at), &size), 0);
    const int buffer_bytes = 1 << 20;  // Left to itself, the kernel may grow it until it takes a test's whole queue.
    EXPECT_EQ(::setsockopt(listener_, SOL_SOCKET, SO_RCVBUF, &buffer_bytes, sizeof buffer_bytes), 0);
    EXPECT_EQ(::listen(listener_, 4), 0);
    port = ntohs(at.sin_port);
  }
  ~Peer() {
    hang_up();
    ::close(listener_);
  }
  void accept() { fd_ = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC); }
  void say(std::string_view text) {
    EXPECT_EQ(::write(fd_, text.data(), text.size()), static_cast<ssize_t>(text.size()));
  }
  std::string hear(std::size_t bytes) {
    std::string text(bytes, '\0');
    EXPECT_EQ(::recv(fd_, text.data(), bytes, MSG_WAITALL), static_cast<ssize_t>(bytes));
    return text;
  }
  void hang_up() {
    if (fd_ >= 0) ::close(std::exchange(fd_, -1));
  }
  std::uint16_t port = 0;

 private:
  int listener_, fd_ = -1;
};

struct Side {
  explicit Side(std::size_t used_each_time = ~std::size_t{0}) {
    ByteLinkHandlers handlers;
    handlers.opened = [this] { is_open = true; };
    handlers.received = [this, used_each_time](Bytes bytes) {
      offered = as_text(bytes);
      const std::size_t used = std::min(bytes.size(), used_each_time);
      heard += as_text(bytes.first(used));
      return used;
    };
    handlers.closed = [this](const std::string& reason) { why = reason; };
    link.emplace(loop, std::move(handlers));
  }
  template <class Done>
  void run_until(Done done) {
    while (!done()) loop.run_one();
  }
  void dial(Peer& peer) {
    link->dial({"127.0.0.1", peer.port});
    run_until([&] { return is_open; });
    peer.accept();
  }
  Loop loop;
  std::optional<ByteLink> link;
  bool is_open = false;
  std::string offered, heard, why;
};

TEST(ByteLink, CarriesBytesBothWaysUntilTheOtherSideEnds) {
  Peer peer;
  Side side;
  side.dial(peer);
  side.link->send(as_bytes("hel"));
  side.link->send(as_bytes("lo"));
  side.run_until([&] { return side.link->unsent() == 0; });
  EXPECT_EQ(peer.hear(5), "hello");
  peer.say("world");
  peer.hang_up();
  side.run_until([&] { return !side.why.empty(); });
  EXPECT_EQ(side.heard, "world");
  EXPECT_NE(side.why, broken_by_network);
}

TEST(ByteLink, TellsAResetFromAClose) {
  Peer peer;
  Side side;
  side.dial(peer);
  side.link->send(as_bytes("hello"));
  side.link->flush();
  peer.hear(1);
  peer.hang_up();  // with unread bytes
  side.run_until([&] { return !side.why.empty(); });
  EXPECT_EQ(side.why, broken_by_network);
}

// Whoever queues more before all is written never lets the queue be empty.
TEST(ByteLink, ABusyLinkFreesWhatItHasSent) {
  constexpr std::size_t part = 256 << 10, busy = 8 << 20, all = 64 << 20;  // `busy`: more than the system takes at once
  Peer peer;
  Side side;
  side.dial(peer);
  const std::string text(part, 'x');
  const auto in_use = [] {
    const struct mallinfo2 heap = ::mallinfo2();
    return heap.uordblks + heap.hblkhd;
  };
  const std::size_t before = in_use();
  for (std::size_t queued = 0, heard = 0; heard < all; heard += part) {
    for (; side.link->unsent() < busy; queued += part) side.link->send(as_bytes(text));
    side.run_until([&] { return queued - side.link->unsent() >= heard + part; });
    ASSERT_GT(side.link->unsent(), 0U);
    peer.hear(part);
  }
  EXPECT_LT(in_use(), before + all / 2 + busy);
}

TEST(ByteLink, WhatIsNotUsedIsOfferedAgainWithWhatComesNext) {
  Peer peer;
  Side side(2);
  side.dial(peer);
  peer.say("abc");
  side.run_until([&] { return side.heard.size() == 2; });
  peer.say("d");
  side.run_until([&] { return side.heard.size() == 4; });
  EXPECT_EQ(side.offered, "cd");
}

TEST(ByteLink, WhilePausedNothingIsOffered) {
  Peer peer;
  Side side(1);
  side.dial(peer);
  peer.say("ab");
  side.run_until([&] { return side.heard == "a"; });
  side.link->pause();
  side.link->read_on();
  EXPECT_EQ(side.heard, "ab");
}

TEST(ByteLink, AConnectionThatCannotBeOpenedSaysWhy) {
  std::uint16_t port = 0;
  {
    port = Peer().port;
  }
  Side side;
  side.link->dial({"127.0.0.1", port});
  side.run_until([&] { return !side.why.empty(); });
  EXPECT_EQ(side.why, "connect: Connection refused");
}

TEST(ByteLink, MayBeDestroyedByItsOwnHandler) {
  Peer peer;
  Loop loop;
  std::optional<ByteLink> link;
  bool open = false, done = false;
  ByteLinkHandlers handlers;
  handlers.opened = [&] { open = true; };
  handlers.received = [&](Bytes bytes) {
    link.reset();
    done = true;
    return bytes.size();
  };
  link.emplace(loop, std::move(handlers));
  link->dial({"127.0.0.1", peer.port});
  while (!open) loop.run_one();
  peer.accept();
  peer.say("x");
  while (!done) loop.run_one();
  EXPECT_FALSE(link.has_value());
}

}  // namespace
}  // namespace edgelog::io
