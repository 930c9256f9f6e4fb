#include "common/net/exchange.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <thread>

#include "common/io/loop.h"
#include "common/net/byte_link.h"
#include "common/net/listener.h"

namespace edgelog::io {
namespace {

// Against a server that echoes, and then closes the connection if `closes`. A complete answer ends with a full stop.
Result<std::string> exchange_with_echo(std::string_view request, bool closes, Duration timeout) {
  Loop loop;
  std::unique_ptr<ByteLink> link;
  link = std::make_unique<ByteLink>(loop, ByteLinkHandlers{.received = [&](Bytes bytes) {
                                      link->send(bytes);
                                      link->flush();
                                      if (closes) link->close();
                                      return bytes.size();
                                    }});
  Listener listener(loop,
                    [&](std::unique_ptr<Stream> stream, const Listener::Hosts&) { link->adopt(std::move(stream)); });
  TRY(listener.start("127.0.0.1", 0));
  const Address address{"127.0.0.1", listener.port()};
  std::thread server([&] { loop.run(); });
  auto answer = exchange(address, {request, [](std::string_view text) { return text.ends_with('.'); }, timeout});
  loop.stop();
  server.join();
  return answer;
}

TEST(Exchange, CollectsAnAnswerThatArrivesInPieces) {
  const std::string request = std::string(300'000, 'x') + '.';
  const auto answer = exchange_with_echo(request, false, seconds(60));
  ASSERT_TRUE(answer);
  EXPECT_TRUE(*answer == request);
}

TEST(Exchange, AnAnswerThatIsCutShortIsNone) {
  const auto answer = exchange_with_echo("half", true, seconds(60));
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().code, Code::closed);
}

TEST(Exchange, RefusesAnEndlessAnswer) {
  const auto answer = exchange_with_echo(std::string(17 << 20, 'x'), false, seconds(60));
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().what, "the answer is larger than 16 MiB");
}

#if defined(__clang__)
constexpr bool has_address_sanitizer = __has_feature(address_sanitizer);
#elif defined(__SANITIZE_ADDRESS__)
constexpr bool has_address_sanitizer = true;
#else
constexpr bool has_address_sanitizer = false;
#endif

TEST(Exchange, ALackOfDescriptorsIsAnError) {
  if (has_address_sanitizer) GTEST_SKIP() << "UBSan needs a pipe to check the type of an exception";
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
  const rlimit none{0, before.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  const auto answer = exchange({"127.0.0.1", 0}, {"?", [](std::string_view) { return true; }, seconds(60)});
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &before), 0);
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().code, Code::io);
}

TEST(Exchange, GivesUpOnAServerThatStalls) {
  const auto answer = exchange_with_echo("half", false, milliseconds(50));
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().what, "timed out");
}

}  // namespace
}  // namespace edgelog::io
