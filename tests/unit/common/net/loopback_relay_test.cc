#include "common/net/loopback_relay.h"

#include <gtest/gtest.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <future>
#include <thread>

#include "common/io/loop.h"
#include "common/text/base64.h"

namespace edgelog::io {
namespace {

// The relay runs on its loop's thread. The test plays the server, the library and other programs of the machine.
class LoopbackRelayTest : public ::testing::Test {
 protected:
  using Tcp = boost::asio::ip::tcp;

  void SetUp() override {
    relay.dial({"127.0.0.1", server.local_endpoint().port()},
               [this](Result<LoopbackRelay::Door> given) { opened.set_value(*given); });
    thread = std::thread([this] { loop.run(); });
    door = opened.get_future().get();
  }
  void TearDown() override {
    loop.stop();
    thread.join();
  }

  // Up to `count` bytes; fewer if the connection ends.
  static std::string receive(Tcp::socket& socket, std::size_t count) {
    std::string text(count, '\0');
    boost::system::error_code ended;
    text.resize(boost::asio::read(socket, boost::asio::buffer(text), ended));
    return text;
  }
  static void send(Tcp::socket& socket, const std::string& text) {
    boost::asio::write(socket, boost::asio::buffer(text));
  }
  static std::string head_with(const std::string& login) {
    return "CONNECT log:8883 HTTP/1.1\r\nProxy-authorization: Basic " + text::base64(as_bytes(login)) + "\r\n\r\n";
  }
  Tcp::socket call() {
    const std::string answer = "HTTP/1.1 200 OK\r\n\r\n";
    Tcp::socket socket(context);
    socket.connect({boost::asio::ip::address_v4::loopback(), door.port});
    EXPECT_EQ(receive(socket, answer.size()), answer);
    return socket;
  }

  boost::asio::io_context context;
  Tcp::acceptor server{context, {boost::asio::ip::address_v4::loopback(), 0}};
  Loop loop;
  LoopbackRelay relay{loop, Proxy{}};
  std::promise<LoopbackRelay::Door> opened;
  LoopbackRelay::Door door{};
  std::thread thread;
};

TEST_F(LoopbackRelayTest, OnlyTheCallerWithTheLoginReachesTheServer) {
  Tcp::socket far = server.accept(), stranger = call();
  send(far, "greeting");
  send(stranger, head_with("some:guess") + "theirs");
  EXPECT_EQ(receive(stranger, 1), "");
  Tcp::socket library = call();
  send(library, head_with(door.login) + "ours");
  EXPECT_EQ(receive(far, 4), "ours");
  EXPECT_EQ(receive(library, 8), "greeting");
}

TEST_F(LoopbackRelayTest, ASlowCallerDoesNotHoldUpTheLibrary) {
  Tcp::socket far = server.accept(), slow = call();
  send(slow, "C");
  Tcp::socket library = call();
  char byte = 0;
  EXPECT_EQ(::recv(slow.native_handle(), &byte, 1, MSG_DONTWAIT), -1) << "the library had to wait for its end";
  send(library, head_with(door.login) + "ours");
  EXPECT_EQ(receive(far, 4), "ours");
  EXPECT_EQ(receive(slow, 1), "");
}

TEST_F(LoopbackRelayTest, ClosingEndsACallerThatHasNotFinished) {
  Tcp::socket slow = call();
  send(slow, "C");
  loop.post([this] { relay.close(); });
  EXPECT_EQ(receive(slow, 1), "");
}

}  // namespace
}  // namespace edgelog::io
