#include "common/bucket/transport.h"

#include <algorithm>

#include "common/curl/handle.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::bucket {
namespace {

constexpr std::size_t idle_max = 32, headers_max = 200;
// A store that refuses a large body closes the connection, and its reason would be lost. So we ask first.
constexpr std::size_t ask_first_bytes = 1 << 20;

std::size_t on_body(char* data, std::size_t, std::size_t size, void* target) {
  Reply& reply = *static_cast<Reply*>(target);
  if (reply.body.empty()) {
    const auto announced = text::number_in<std::size_t>(reply.header("content-length"));
    reply.body.reserve(std::min(announced, Transport::body_bytes_max / 4));
  }
  if (reply.body.size() + size > Transport::body_bytes_max) return 0;
  reply.body.append(data, size);
  return size;
}

std::size_t on_header(char* data, std::size_t, std::size_t size, void* target) {
  Reply& reply = *static_cast<Reply*>(target);
  std::string_view line(data, size);
  line = line.substr(0, line.find_last_not_of("\r\n\t ") + 1);
  if (line.starts_with("HTTP/")) reply.headers.clear();
  const std::string name = text::lower_case(text::take_until(line, ':'));
  line.remove_prefix(std::min(line.size(), line.find_first_not_of("\t ")));
  if (reply.headers.size() < headers_max) reply.headers[name] = line;
  return size;
}

int on_send(void* target, char*, char*, int, int) {
  ++static_cast<Reply*>(target)->sends;
  return CURL_PREREQFUNC_OK;
}

Reply::Problem problem_of(CURLcode code) {
  if (code == CURLE_OK) return Reply::Problem::none;
  if (code == CURLE_WRITE_ERROR) return Reply::Problem::too_large;
  if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) return Reply::Problem::certificate;
  return Reply::Problem::network;
}

}  // namespace

std::string Reply::header(std::string_view name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

WallMillis Reply::time_in(std::string_view name) const {
  return WallMillis{std::max<std::int64_t>(0, curl_getdate(header(name).c_str(), nullptr)) * 1000};
}

// The multi handle keeps the connection, and lets us look at the stop flag while the transfer waits.
struct Transport::Connection {
  curl::Handle easy;
  std::unique_ptr<CURLM, CURLMcode (*)(CURLM*)> multi{curl_multi_init(), curl_multi_cleanup};

  // Nothing if it was stopped.
  std::optional<CURLcode> perform(const std::atomic<bool>* stop) const {
    std::optional<CURLcode> result;
    curl_multi_add_handle(multi.get(), easy.get());
    while (!result && !(stop && *stop)) {
      int count = 0;
      if (curl_multi_perform(multi.get(), &count) != CURLM_OK)
        result = CURLE_OUT_OF_MEMORY;
      else if (const CURLMsg* done = curl_multi_info_read(multi.get(), &count))
        result = done->data.result;
      else
        curl_multi_poll(multi.get(), nullptr, 0, 100, nullptr);
    }
    curl_multi_remove_handle(multi.get(), easy.get());
    return result;
  }
};

Transport::Transport(std::string origin, std::string ca_file)
    : origin_(std::move(origin)), ca_file_(std::move(ca_file)) {}

Transport::~Transport() = default;

std::unique_ptr<Transport::Connection> Transport::take() {
  const std::lock_guard lock(mutex_);
  if (idle_.empty()) return std::make_unique<Connection>();
  std::unique_ptr<Connection> connection = std::move(idle_.back());
  idle_.pop_back();
  return connection;
}

void Transport::configure(Connection& connection, const Request& request, std::string_view body,
                          const Limits& limits) const {
  ASSERT(connection.multi != nullptr);
  curl::Handle& easy = connection.easy;
  easy.reset({.url = origin_ + request.target, .user_agent = "edgelog", .ca_file = ca_file_});
  easy.set(CURLOPT_BUFFERSIZE, 256L << 10);
  easy.set(CURLOPT_TIMEOUT_MS, static_cast<long>(std::max<std::int64_t>(1, to_millis(limits.timeout))));
  easy.set(CURLOPT_CONNECTTIMEOUT, 10L);
  easy.set(CURLOPT_LOW_SPEED_LIMIT, 1L);
  easy.set(CURLOPT_LOW_SPEED_TIME, 30L);
  easy.set(CURLOPT_WRITEFUNCTION, on_body);
  easy.set(CURLOPT_HEADERFUNCTION, on_header);
  easy.set(CURLOPT_PREREQFUNCTION, on_send);
  std::vector<std::string> headers{body.size() < ask_first_bytes ? "Expect:" : "Expect: 100-continue"};
  for (const auto& [name, value] : request.headers) headers.push_back(name + ": " += value);
  easy.set_list(CURLOPT_HTTPHEADER, headers);
  easy.set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
  if (request.method == "HEAD") easy.set(CURLOPT_NOBODY, 1L);
  if (request.method == "PUT" || request.method == "POST") easy.set_body(body);
}

Reply Transport::exchange(const Request& request, std::string_view body, const Limits& limits) {
  std::unique_ptr<Connection> connection = take();
  configure(*connection, request, body, limits);
  Reply reply;
  for (const CURLoption option : {CURLOPT_WRITEDATA, CURLOPT_HEADERDATA, CURLOPT_PREREQDATA})
    connection->easy.set(option, &reply);
  const std::optional<CURLcode> code = connection->perform(limits.stop);
  reply.status = connection->easy.status();
  reply.problem = code ? problem_of(*code) : Reply::Problem::cancelled;
  if (!code)
    reply.reason = "cancelled";
  else if (*code != CURLE_OK)
    reply.reason = connection->easy.describe(*code);
  // MinIO closes the connection after a 412 without announcing it, which would make the next put's outcome unknown.
  if (reply.status == 412) return reply;
  const std::lock_guard lock(mutex_);
  if (idle_.size() < idle_max) idle_.push_back(std::move(connection));
  return reply;
}

}  // namespace edgelog::bucket
