#include "common/net/tcp_client.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <vector>

#include "common/net/tcp_server.h"
#include "common/net/tls_context.h"

namespace edgelog::io {
namespace {

// Listens and accepts nothing; with its queue full, the kernel does not answer who connects.
class Backlog {
 public:
  explicit Backlog(const char* host) : host_(host), fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    at_.sin_family = AF_INET;
    ::inet_pton(AF_INET, host, &at_.sin_addr);
    socklen_t size = sizeof at_;
    EXPECT_EQ(::bind(fd_, reinterpret_cast<sockaddr*>(&at_), size), 0);
    EXPECT_EQ(::getsockname(fd_, reinterpret_cast<sockaddr*>(&at_), &size), 0);
    EXPECT_EQ(::listen(fd_, 0), 0);
  }
  ~Backlog() {
    for (const int one : {fill_, fd_})
      if (one >= 0) ::close(one);
  }
  void fill() {
    fill_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    EXPECT_EQ(::connect(fill_, reinterpret_cast<sockaddr*>(&at_), sizeof at_), 0);
  }
  Address address() const { return {host_, ntohs(at_.sin_port)}; }

 private:
  const std::string host_;
  sockaddr_in at_{};
  int fd_, fill_ = -1;
};

struct Outcome final : LinkEvents {
  explicit Outcome(Loop& owner) : loop(owner) {}
  void opened(LinkId) override {
    said = "opened";
    loop.stop();
  }
  void received(LinkId, Bytes) override {}
  void closed(LinkId, const std::string& reason) override {
    said = reason;
    loop.stop();
  }
  Loop& loop;
  std::string said;
};

// What becomes of a dial to a name that has these addresses.
std::string dial(const std::vector<Address>& addresses) {
  Loop loop;
  TcpClientOptions options;
  options.address_timeout = milliseconds(200);
  options.resolve = [&](const Address&) { return addresses; };
  TcpClient client(loop, options);
  Outcome outcome(loop);
  Alarm guard(loop, [&] { loop.stop(); });
  guard.wake_at(boottime_now() + seconds(30));
  client.dial({"broker", 9092}, outcome);
  loop.run();
  return outcome.said;
}

TEST(TcpClientTest, ADeadAddressDoesNotHideTheNext) {
  Backlog dead("127.0.0.1"), alive("127.0.0.1");
  dead.fill();
  EXPECT_EQ(dial({dead.address(), alive.address()}), "opened");
  EXPECT_EQ(dial({dead.address(), dead.address()}), "connect: timed out");
}

// The caller waits for two and a half addresses, each time anew.
TEST(TcpClientTest, WhatWasTriedInVainIsNotTheFirstOfTheNextDial) {
  Backlog one("127.0.0.1"), two("127.0.0.1"), three("127.0.0.1"), alive("127.0.0.1");
  for (Backlog* dead : {&one, &two, &three}) dead->fill();
  Loop loop;
  TcpClientOptions options;
  options.address_timeout = milliseconds(200);
  options.resolve = [&](const Address&) {
    return std::vector{one.address(), two.address(), three.address(), alive.address()};
  };
  TcpClient client(loop, options);
  Outcome outcome(loop);
  int dials = 0;
  LinkId link{};
  Alarm timeout(loop, [&] {
    if (dials > 0) client.close(link);
    if (++dials > 4) return loop.stop();
    link = client.dial({"broker", 9092}, outcome);
    timeout.wake_at(boottime_now() + milliseconds(500));
  });
  timeout.wake_at(boottime_now());
  loop.run();
  EXPECT_EQ(outcome.said, "opened");
}

// Whoever has one address and a long way to it is not cut off.
TEST(TcpClientTest, ALoneAddressHasTheCallersTime) {
  Backlog dead("127.0.0.1");
  dead.fill();
  Loop loop;
  TcpClientOptions options;
  options.address_timeout = milliseconds(1);
  options.resolve = [&](const Address&) { return std::vector{dead.address()}; };
  TcpClient client(loop, options);
  Outcome outcome(loop);
  client.dial({"broker", 9092}, outcome);
  Alarm guard(loop, [&] { loop.stop(); });
  guard.wake_at(boottime_now() + milliseconds(300));
  loop.run();
  EXPECT_EQ(outcome.said, "");
}

TEST(TcpClientTest, ARefusalGoesOnToTheNextAtOnce) {
  Backlog alive("127.0.0.1");  // It comes first, or it might get the port that `gone` has freed.
  Address nobody;
  {
    const Backlog gone("127.0.0.1");
    nobody = gone.address();
  }
  EXPECT_EQ(dial({nobody, alive.address()}), "opened");
  EXPECT_EQ(dial({nobody}), "connect: Connection refused");
  EXPECT_EQ(dial({}), "connect: no address");
}

// Answers each frame with itself.
struct Mirror final : Service {
  void opened(ConnectionId, const std::string&) override {}
  void closed(ConnectionId) override {}
  void request(ConnectionId connection, Ticket ticket, MutableBytes frame) override {
    Reply reply;
    reply.parts.emplace_back(frame.begin(), frame.end());
    server->respond(connection, ticket, std::move(reply));
  }
  TcpServer* server = nullptr;
};

std::shared_ptr<TlsContext> key_of(unsigned char first) {
  return std::make_shared<TlsContext>(SharedKey{std::byte{first}});
}

// What a client with this key says of a server with that one: frames of many sizes go there and back.
std::string talk(std::shared_ptr<TlsContext> mine, std::shared_ptr<TlsContext> servers) {
  struct Talk final : LinkEvents {
    void opened(LinkId link) override {
      for (const std::size_t size : sizes) {
        Buffer frame(size + 4, std::byte{7});
        store_big(frame.data(), static_cast<std::int32_t>(size));
        client->send(link, std::move(frame));
      }
    }
    void received(LinkId, Bytes frame) override {
      if (frame.size() != sizes[answers] || std::count(frame.begin(), frame.end(), std::byte{7}) != std::ssize(frame))
        said = "another frame";
      if (++answers < sizes.size()) return;
      if (said.empty()) said = "all came back";
      loop->stop();
    }
    void closed(LinkId, const std::string& reason) override {
      said = reason;
      loop->stop();
    }
    const std::vector<std::size_t> sizes{1, 0, 16 << 10, (16 << 10) - 4, 100, 5'000'000, 3, 70'000};
    std::size_t answers = 0;
    Loop* loop = nullptr;
    TcpClient* client = nullptr;
    std::string said;
  } talk;
  Loop loop;
  Mirror echo;
  TcpServerOptions server_options;
  server_options.entrances[0].tls = std::move(servers);
  TcpServer server(loop, echo, server_options);
  echo.server = &server;
  EXPECT_TRUE(server.start());
  TcpClientOptions options;
  options.tls = std::move(mine);
  TcpClient client(loop, options);
  talk.loop = &loop;
  talk.client = &client;
  Alarm guard(loop, [&] { loop.stop(); });
  // The alarm only ends a hang. A busy emulator needs a minute to encrypt so much.
  guard.wake_at(boottime_now() + seconds(600));
  client.dial({"127.0.0.1", server.port()}, talk);
  loop.run();
  return talk.said;
}

TEST(SharedKeyTest, EncryptsWhereBothSidesHaveIt) {
  EXPECT_EQ(talk(nullptr, nullptr), "all came back");
  EXPECT_EQ(talk(key_of(1), key_of(1)), "all came back");
}

TEST(SharedKeyTest, RefusesAnotherKeyAndNone) {
  const std::string other = talk(key_of(1), key_of(2));
  EXPECT_TRUE(other.starts_with(not_encrypted)) << other;
  EXPECT_NE(talk(nullptr, key_of(2)), "all came back");
  EXPECT_NE(talk(key_of(1), nullptr), "all came back");
}

}  // namespace
}  // namespace edgelog::io
