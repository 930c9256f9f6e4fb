#include "common/http/admin.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string>

namespace edgelog::http {
namespace {

using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// One request by a plain socket: what a client that knows nothing of cpp-httplib sees.
std::string ask(std::uint16_t port, const std::string& request, bool read = true) {
  const int fd = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  std::string answer;
  if (::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
      ::send(fd, request.data(), request.size(), MSG_NOSIGNAL) == static_cast<ssize_t>(request.size())) {
    char part[4096];
    for (ssize_t n = 0; read && (n = ::recv(fd, part, sizeof part, 0)) > 0;)
      answer.append(part, static_cast<std::size_t>(n));
  }
  ::close(fd);
  return answer;
}
std::string get(std::uint16_t port, const std::string& path) {
  return ask(port, "GET " + path + " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
}

TEST(AdminHttp, ServesHealthReadinessMetricsAndOwnPages) {
  Counter taken;
  Gauge bytes;
  taken.add(3);
  bytes.set(-7);
  MetricList metrics;
  metrics.add("edgelog_taken_total", "Events taken.", taken, {{"stream", "a\"b"}});
  metrics.add("edgelog_taken_total", "Events taken.", taken, {{"stream", "c"}});
  metrics.add("edgelog_log_bytes", "Bytes.", bytes);
  Readiness readiness;
  Admin http(metrics, readiness);
  http.get("/status", [](const Request&) { return Answer{200, "text/html", "<p>page</p>"}; });
  ASSERT_TRUE(http.start("127.0.0.1", 0));

  EXPECT_THAT(get(http.port(), "/healthz"), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(get(http.port(), "/readyz"), HasSubstr("{\"ready\":true,\"reasons\":{}}"));
  EXPECT_THAT(get(http.port(), "/status"), HasSubstr("<p>page</p>"));
  EXPECT_THAT(get(http.port(), "/absent"), StartsWith("HTTP/1.1 404"));
  const auto text = get(http.port(), "/metrics");
  EXPECT_THAT(text, HasSubstr("# TYPE edgelog_taken_total counter\nedgelog_taken_total{stream=\"a\\\"b\"} 3"));
  EXPECT_THAT(text, HasSubstr("edgelog_taken_total{stream=\"c\"} 3"));
  EXPECT_THAT(text, HasSubstr("edgelog_log_bytes -7"));

  readiness.set("disk", "No space left on \xff");
  const auto waiting = get(http.port(), "/readyz");
  EXPECT_THAT(waiting, StartsWith("HTTP/1.1 503"));
  EXPECT_THAT(waiting, HasSubstr("\"disk\":\"No space left on"));
  readiness.clear("disk");
  readiness.note("clock", {"a", "b"});
  EXPECT_THAT(get(http.port(), "/readyz"), HasSubstr(R"("reasons":{},"notes":{"clock":["a","b"]}})"));
  EXPECT_THAT(get(http.port(), "/readyz"), StartsWith("HTTP/1.1 200"));
}

TEST(AdminHttp, ATakenPortIsAnError) {
  MetricList metrics;
  Readiness readiness;
  Admin first(metrics, readiness), second(metrics, readiness);
  ASSERT_TRUE(first.start("127.0.0.1", 0));
  auto status = second.start("127.0.0.1", first.port());
  ASSERT_FALSE(status);
  EXPECT_EQ(status.error().code, Code::exists);
}

TEST(AdminHttp, StopsAtOnceAndTwice) {
  MetricList metrics;
  Readiness readiness;
  for (int i = 0; i < 20; ++i) {
    Admin http(metrics, readiness);
    ASSERT_TRUE(http.start("127.0.0.1", 0));
    http.stop();
    http.stop();
  }
}

TEST(AdminHttp, GarbageHurtsNobody) {
  MetricList metrics;
  Readiness readiness;
  Admin http(metrics, readiness);
  ASSERT_TRUE(http.start("127.0.0.1", 0));
  ask(http.port(), std::string("\0\xff\x01\r\n\r\n", 7), false);
  ask(http.port(), "POST /healthz HTTP/1.1\r\nContent-Length: 99999999\r\n\r\n", false);
  EXPECT_THAT(get(http.port(), "/healthz"), StartsWith("HTTP/1.1 200"));
}

Answer echo(const Request& request) {
  return {200, "text/plain",
          request.rest + "|" + std::string(request.parameter("q")) + "|" + request.peer + "|" + request.body};
}

std::string post(const Server& server, const std::string& headers, const std::string& body) {
  return ask(server.port(), "POST /in/a%20b?q=1%2B1 HTTP/1.1\r\nConnection: close\r\n" + headers + "\r\n" + body);
}

TEST(HttpServer, HandlersSeeTheRequest) {
  Server server;
  server.post("/in/*", echo);
  ASSERT_TRUE(server.start("127.0.0.1", 0));
  EXPECT_THAT(post(server, "Content-Length: 2\r\n", "{}"), EndsWith("a b|1+1|127.0.0.1|{}"));
  EXPECT_THAT(post(server, "Transfer-Encoding: chunked\r\n", "1\r\n{\r\n1\r\n}\r\n0\r\n\r\n"), EndsWith("|{}"));
  EXPECT_THAT(post(server, "Content-Type: multipart/form-data\r\nContent-Length: 1\r\n", "x"), EndsWith("|x"));
  EXPECT_THAT(post(server, "", ""), EndsWith("127.0.0.1|"));
  EXPECT_THAT(get(server.port(), "/in/a"), AllOf(StartsWith("HTTP/1.1 405"), HasSubstr("Allow: POST")));
}

TEST(HttpServer, AParameterKeepsItsEqualsSigns) {
  Server server;
  server.get("/in/*", echo);
  ASSERT_TRUE(server.start("127.0.0.1", 0));
  EXPECT_THAT(get(server.port(), "/in/a?x&q=a1/room=1+b==&q=2"), EndsWith("a|a1/room=1 b==|127.0.0.1|"));
}

TEST(HttpServer, ASilentConnectionIsClosed) {
  Server server({.idle_timeout = milliseconds(50)});
  ASSERT_TRUE(server.start("127.0.0.1", 0));
  EXPECT_EQ(ask(server.port(), ""), "");
}

TEST(HttpServer, OnlyARouteForDevicesTakesItsTokenFromTheQuery) {
  Server server;
  server.get("/in/*", [](const Request& request) { return Answer{.body = "|" + request.raw_query}; },
             {.token = "t", .for_devices = true});
  server.get("/other", echo, {.token = "t"});
  ASSERT_TRUE(server.start("127.0.0.1", 0));
  EXPECT_THAT(get(server.port(), "/in/a?token=t&q=1"), EndsWith("|q=1"));
  for (const char* path : {"/in/a?token=u", "/in/a?token=", "/other?token=t"})
    EXPECT_THAT(get(server.port(), path), StartsWith("HTTP/1.1 401")) << path;
}

TEST(HttpServer, LimitsHeadAndBody) {
  Server server({.body_bytes_max = 4});
  server.post("/in/*", echo);
  ASSERT_TRUE(server.start("127.0.0.1", 0));
  EXPECT_THAT(post(server, "Content-Length: 4\r\n", "1234"), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(post(server, "Content-Length: 5\r\n", "12345"), StartsWith("HTTP/1.1 413"));
  EXPECT_THAT(post(server, "Transfer-Encoding: chunked\r\n", "5\r\n12345\r\n0\r\n\r\n"), StartsWith("HTTP/1.1 413"));
  std::string headers;
  while (headers.size() < 40'000) headers += "A: b\r\n";
  EXPECT_THAT(post(server, headers, ""), StartsWith("HTTP/1.1 400"));
}

TEST(HttpServer, AnIncompleteBodyNeverReachesTheHandler) {
  Server server({.client_timeout = milliseconds(50)});
  server.post("/in/*", echo);
  ASSERT_TRUE(server.start("127.0.0.1", 0));
  EXPECT_THAT(post(server, "Content-Length: 4\r\n", "12"), StartsWith("HTTP/1.1 400"));
  EXPECT_THAT(post(server, "Transfer-Encoding: chunked\r\n", "2\r\n12\r\n"), StartsWith("HTTP/1.1 400"));
}

TEST(HttpServer, ChunksMayHaveTrailersButNoWrongSize) {
  Server server;
  server.post("/in/*", echo);
  ASSERT_TRUE(server.start("127.0.0.1", 0));
  const std::string chunked = "Transfer-Encoding: Chunked\r\n";
  EXPECT_THAT(post(server, chunked, "00A;x=y\r\n0123456789\r\n0\r\nSum: 1\r\n\r\n"), EndsWith("|0123456789"));
  for (const std::string size : {"2", "", "-3", "0x3", "10000000000000003"})
    EXPECT_THAT(post(server, chunked, size + "\r\n123\r\n0\r\n\r\n"), StartsWith("HTTP/1.1 400")) << size;
}

TEST(HttpServer, ReadsHeaderValuesAsClientsWriteThem) {
  Server server;
  server.post("/in/*", echo, {.token = "a%41"});
  ASSERT_TRUE(server.start("127.0.0.1", 0));
  EXPECT_THAT(ask(server.port(),
                  "POST /in/a HTTP/1.1\r\nAuthorization: Bearer a%41\r\nConnection: Close\r\n"
                  "Expect: 100-Continue\r\nEmpty:\r\nContent-Length: 1\r\n\r\nx"),
              AllOf(StartsWith("HTTP/1.1 100"), HasSubstr("Connection: close"), EndsWith("|x")));
}

TEST(HttpServer, ALoginTakesItsTokenOrItsPassword) {
  Server server;
  server.post("/in/*", echo, {"Aladdin", "open sesame", "secret"});
  ASSERT_TRUE(server.start("127.0.0.1", 0));
  for (const std::string right : {"Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==", "Bearer secret", "bearer  secret"})
    EXPECT_THAT(post(server, "Authorization: " + right + "\r\n", ""), StartsWith("HTTP/1.1 200"));
  for (const std::string wrong : {"Basic secret", "Bearer secre", "Bearer secretsecret", "Bearer", "secret"})
    EXPECT_THAT(post(server, "Authorization: " + wrong + "\r\n", ""), StartsWith("HTTP/1.1 401"));
  EXPECT_THAT(post(server, "", ""), HasSubstr("WWW-Authenticate: Basic"));
}

TEST(HttpServer, ServesPipelinedRequestsButNeverAnUnreadBody) {
  constexpr Asset files[] = {{"index.html", "<p>page"}};
  Server server;
  server.assets(files);
  ASSERT_TRUE(server.start("127.0.0.1", 0));
  const std::string next = "GET / HTTP/1.1\r\nConnection: close\r\n\r\n";
  EXPECT_THAT(ask(server.port(), "GET /absent HTTP/1.1\r\n\r\n" + next), EndsWith("<p>page"));
  EXPECT_THAT(ask(server.port(), "POST /absent HTTP/1.1\r\nContent-Length: 37\r\n\r\n" + next), EndsWith("path\"}\n"));
}

TEST(HttpServer, AnUncountedLineEndDoesNotCostTheNextRequest) {
  Server server;
  server.post("/in/*", echo);
  ASSERT_TRUE(server.start("127.0.0.1", 0));
  EXPECT_THAT(ask(server.port(),
                  "POST /in/a HTTP/1.1\r\nContent-Length: 1\r\n\r\n1\r\n\r\n"
                  "POST http://agent:80/in/b HTTP/1.1\r\nConnection: close\r\nContent-Length: 1\r\n\r\n2"),
              AllOf(HasSubstr("a||127.0.0.1|1"), EndsWith("b||127.0.0.1|2")));
}

TEST(HttpServer, AHeadThatLeavesTheLengthOpenIsRefused) {
  Server server;
  server.post("/in/*", echo);
  ASSERT_TRUE(server.start("127.0.0.1", 0));
  for (const char* headers : {"Content-Length : 2\r\n", "Content-Length 2\r\n", "Content-Length:\r\n 2\r\n",
                              "Content-Length: 1\r\nContent-Length: 2\r\n"})
    EXPECT_THAT(post(server, headers, "12"), StartsWith("HTTP/1.1 400")) << headers;
  EXPECT_THAT(post(server, "Content-Length: 2\ncontent-length:2 \r\n", "12"), EndsWith("|12"));
}

TEST(HttpServer, TargetAndHeadersArriveAsADeviceWroteThem) {
  Server server;
  server.post("/in/*", [](const Request& request) {
    return Answer{.body = request.rest + "|" + std::string(request.parameter("q")).append(request.header("key"))};
  });
  ASSERT_TRUE(server.start("127.0.0.1", 0));
  EXPECT_THAT(ask(server.port(), "POST /in/front door?q=who? #2 HTTP/1.0\nKey: %41\n\n"),
              EndsWith("front door|who? #2%41"));
}

TEST(HttpServer, ABodyWithoutALengthIsNotTakenForAnEmptyOne) {
  Server server;
  server.post("/in/*", echo);
  ASSERT_TRUE(server.start("127.0.0.1", 0));
  EXPECT_THAT(post(server, "Content-Type: image/png\r\n", "PNG"), StartsWith("HTTP/1.1 411"));
  EXPECT_THAT(post(server, "Content-Type: image/png\r\n", ""), StartsWith("HTTP/1.1 200"));
}

TEST(HttpServer, TellsItsOwnerOfRequestsThatReachNoHandler) {
  std::vector<std::string> told;
  const auto note = [&](const Request& request, int status, std::string_view why) {
    EXPECT_TRUE(status == 0 || why.starts_with(std::to_string(status))) << why;
    told.push_back(request.peer + request.path + " " + std::string(why));
  };
  Server server({.threads = 1, .body_bytes_max = 1, .rejected = note});
  server.post("/in/*", echo, {.token = "t"});
  ASSERT_TRUE(server.start("127.0.0.1", 0));
  post(server, "Authorization: Bearer t\r\n", "");
  post(server, "", "");
  post(server, "Authorization: Bearer t\r\nContent-Length: 2\r\n", "12");
  ask(server.port(), "hello\r\n\r\n");
  ask(server.port(), "\x16\x03\x01");
  server.stop();
  EXPECT_THAT(told, ::testing::ElementsAre(StartsWith("127.0.0.1/in/a b 401"), StartsWith("127.0.0.1/in/a b 413"),
                                           StartsWith("127.0.0.1 400"), HasSubstr("speaks TLS")));
}

TEST(HttpServer, AMissingCertificateIsNamed) {
  const Status started = Server({.certificate_file = "absent.pem", .key_file = "absent.key"}).start("127.0.0.1", 0);
  ASSERT_FALSE(started);
  EXPECT_THAT(started.error().what, HasSubstr("absent.pem"));
}

TEST(HttpMessage, EscapesHtml) { EXPECT_EQ(escape_html("<a b='\"'>&"), "&lt;a b=&#39;&quot;&#39;&gt;&amp;"); }

}  // namespace
}  // namespace edgelog::http
