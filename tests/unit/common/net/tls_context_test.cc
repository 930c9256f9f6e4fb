// Dialer, listener and TLS context together, with certificates made by the openssl program.
#include "common/net/tls_context.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "common/net/byte_link.h"
#include "common/net/connect_probe.h"
#include "common/net/dialer.h"
#include "common/net/listener.h"

namespace edgelog::io {
namespace {

using ::testing::HasSubstr;

struct TlsContextTest : ::testing::Test {
  TlsContextTest() { EXPECT_NE(::mkdtemp(folder.data()), nullptr); }
  ~TlsContextTest() override { std::filesystem::remove_all(folder); }

  TlsOptions self_signed(const std::string& name) const {
    const std::string path = folder + "/" + name;
    const std::string command = fmt::format(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN={0} "
        "-addext subjectAltName=DNS:localhost -keyout {1}.key -out {1}.pem 2>/dev/null",
        name, path);
    EXPECT_EQ(std::system(command.c_str()), 0);
    return {true, "", path + ".pem", path + ".key"};
  }
  static TlsOptions trusting(const TlsOptions& peer) { return {true, peer.certificate_file, "", ""}; }

  // The server answers anything with the client's address.
  Status listen(std::shared_ptr<TlsContext> tls, const std::string& host = "localhost") {
    listener.emplace(
        loop,
        [this](std::unique_ptr<Stream> stream, const Listener::Hosts& hosts) {
          peer_host = hosts.peer;
          server.adopt(std::move(stream));
        },
        std::move(tls));
    return listener->start(host, 0);
  }
  std::string ask(std::shared_ptr<TlsContext> tls, const std::string& host = "localhost") {
    std::string heard;
    ByteLink client(
        loop,
        {.received = [&](Bytes bytes) { return (heard = "from " + std::string(as_text(bytes))), bytes.size(); },
         .closed = [&](const std::string& why) { heard = why; }},
        {.tls = std::move(tls)});
    client.dial({host, listener->port()});
    client.send(as_bytes("?"));
    while (heard.empty()) loop.run_one();
    return heard;
  }
  std::string probe(const TlsOptions& tls) {
    std::optional<std::string> found;
    ConnectProbe prober(loop);
    prober.start({"localhost", listener->port()}, tls, [&](const std::string& why) { found = why; });
    while (!found) loop.run_one();
    return *found;
  }

  std::string folder = std::filesystem::temp_directory_path() / "edgelog-tls-XXXXXX", peer_host;
  Loop loop;
  ByteLink server{
      loop, {.received = [this](Bytes bytes) { return server.send(as_bytes(peer_host)), bytes.size(); }, .closed = {}}};
  std::optional<Listener> listener;
};

TEST_F(TlsContextTest, AClientChecksSignatureAndName) {
  const TlsOptions site = self_signed("site");
  ASSERT_TRUE(listen(make_tls(site, TlsSide::server)));
  EXPECT_THAT(ask(make_tls(trusting(site))), HasSubstr("from "));
  EXPECT_THAT(ask(make_tls(trusting(self_signed("other")))), HasSubstr("is not signed by"));
  EXPECT_THAT(ask(make_tls(trusting(site)), "127.0.0.1"), HasSubstr("is for localhost, not for 127.0.0.1"));
  TlsOptions named = trusting(site);
  named.server_name = "localhost";
  EXPECT_EQ(ask(make_tls(named), "127.0.0.1"), "from 127.0.0.1");
}

TEST_F(TlsContextTest, AServerWithACaRequiresAClientCertificate) {
  TlsOptions site = self_signed("site"), door = self_signed("door");
  site.ca_file = door.certificate_file;
  door.ca_file = site.certificate_file;
  ASSERT_TRUE(listen(make_tls(site, TlsSide::server)));
  EXPECT_THAT(ask(make_tls(door)), HasSubstr("from "));
  EXPECT_THAT(probe(trusting(site)), HasSubstr("it may want a client certificate"));
}

TEST_F(TlsContextTest, RenewedFilesAreUsedAndBrokenOnesAreNot) {
  const TlsOptions site = self_signed("site");
  const auto context = make_tls(site, TlsSide::server);
  ASSERT_TRUE(listen(context));
  EXPECT_THAT(ask(make_tls(trusting(site))), HasSubstr("from "));
  EXPECT_THAT(ask(make_tls(trusting(self_signed("site")))), HasSubstr("from "));
  std::ofstream(site.key_file) << "half written";
  EXPECT_THAT(ask(make_tls(trusting(site))), HasSubstr("from "));
  EXPECT_THAT(context->reload(), HasSubstr("expected a private key"));
}

TEST_F(TlsContextTest, AWriterIsWokenWhenTheReaderCompletesTheHandshake) {
  const auto tls = std::make_shared<TlsContext>(SharedKey{});
  std::unique_ptr<Stream> client, accepted;
  listener.emplace(loop, [&](std::unique_ptr<Stream> stream, const auto&) { accepted = std::move(stream); }, tls);
  ASSERT_TRUE(listener->start("127.0.0.1", 0));
  Dialer dialer(loop, {.tls = tls});
  const auto attempt = dialer.dial({"127.0.0.1", listener->port()}, [&](auto stream) { client = std::move(*stream); });
  while (!client || !accepted) loop.run_one();

  const Bytes question = as_bytes("?");
  ASSERT_EQ(client->write({&question, 1}).went, Went::would_block);
  std::optional<bool> woken;
  client->wait_writable([&] { woken = true; });
  for (Buffer room(16); !client->encrypted();) {
    ASSERT_NE(accepted->read(room).went, Went::ended);
    ASSERT_NE(client->read(room).went, Went::ended);
  }
  Alarm timeout(loop, [&] { woken = false; });
  timeout.wake_at(boottime_now() + seconds(30));
  while (!woken.has_value()) loop.run_one();
  EXPECT_TRUE(*woken);
}

TEST_F(TlsContextTest, ACertificateDoesNotReplaceASharedKey) {
  ASSERT_TRUE(listen(make_tls(self_signed("site"), TlsSide::server)));
  EXPECT_THAT(ask(std::make_shared<TlsContext>(SharedKey{})), HasSubstr("certificate verify failed"));
}

TEST_F(TlsContextTest, TheProbeSaysWhichSideLacksTls) {
  const TlsOptions site = self_signed("site");
  ASSERT_TRUE(listen(make_tls(site, TlsSide::server)));
  EXPECT_THAT(probe({}), HasSubstr("expects TLS"));
  EXPECT_EQ(probe(trusting(site)), "");
  ASSERT_TRUE(listen(nullptr, "127.0.0.1"));
  EXPECT_THAT(probe(trusting(site)), HasSubstr("does not speak TLS"));
  EXPECT_EQ(probe({}), "");
}

TEST_F(TlsContextTest, AnIpv6ListenerServesBothFamilies) {
  if (!listen(nullptr, "::1")) GTEST_SKIP() << "no IPv6 here";
  ASSERT_TRUE(listen(nullptr, "::"));
  EXPECT_EQ(ask(nullptr, "::1"), "from ::1");
  EXPECT_EQ(ask(nullptr, "127.0.0.1"), "from 127.0.0.1");
}

}  // namespace
}  // namespace edgelog::io
