#include "common/bucket/transport.h"

#include <curl/curl.h>

#include <algorithm>
#include <array>
#include <cstdlib>

#include "common/text/host.h"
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
  std::unique_ptr<CURLM, CURLMcode (*)(CURLM*)> multi{curl_multi_init(), curl_multi_cleanup};
  std::unique_ptr<CURL, void (*)(CURL*)> easy{curl_easy_init(), curl_easy_cleanup};
  std::unique_ptr<curl_slist, void (*)(curl_slist*)> headers{nullptr, curl_slist_free_all};
  std::array<char, CURL_ERROR_SIZE> error{};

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
    : origin_(std::move(origin)), ca_file_(std::move(ca_file)) {
  static const CURLcode started = curl_global_init(CURL_GLOBAL_DEFAULT);
  ASSERT(started == CURLE_OK);
}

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
  CURL* curl = connection.easy.get();
  ASSERT(curl != nullptr && connection.multi != nullptr);
  curl_easy_reset(curl);
  curl_easy_setopt(curl, CURLOPT_URL, (origin_ + request.target).c_str());
  // Other hosts are reached through https_proxy, if that is set.
  if (text::is_loopback(origin_.substr(origin_.find("//") + 2))) curl_easy_setopt(curl, CURLOPT_PROXY, "");
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L);  // Otherwise a stop waits for the name server.
  curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
  curl_easy_setopt(curl, CURLOPT_USERAGENT, "edgelog");
  curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, 256L << 10);
  curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, static_cast<long>(std::max<std::int64_t>(1, to_millis(limits.timeout))));
  curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, 10L);
  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, 30L);
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
  curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_header);
  curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, on_send);
  connection.error[0] = '\0';
  curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, connection.error.data());
  if (!ca_file_.empty()) {
    curl_easy_setopt(curl, CURLOPT_CAINFO, ca_file_.c_str());
    curl_easy_setopt(curl, CURLOPT_CAPATH, nullptr);
  }
  connection.headers.reset(
      curl_slist_append(nullptr, body.size() < ask_first_bytes ? "Expect:" : "Expect: 100-continue"));
  for (const auto& [name, value] : request.headers)
    curl_slist_append(connection.headers.get(), (name + ": " += value).c_str());
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, connection.headers.get());
  curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  if (request.method == "HEAD") curl_easy_setopt(curl, CURLOPT_NOBODY, 1L);
  if (request.method != "PUT") return;
  curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
  curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body.empty() ? "" : body.data());
}

Reply Transport::exchange(const Request& request, std::string_view body, const Limits& limits) {
  std::unique_ptr<Connection> connection = take();
  configure(*connection, request, body, limits);
  Reply reply;
  CURL* curl = connection->easy.get();
  for (const CURLoption option : {CURLOPT_WRITEDATA, CURLOPT_HEADERDATA, CURLOPT_PREREQDATA})
    curl_easy_setopt(curl, option, &reply);
  const std::optional<CURLcode> code = connection->perform(limits.stop);
  long status = 0;
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
  reply.status = static_cast<int>(status);
  reply.problem = code ? problem_of(*code) : Reply::Problem::cancelled;
  if (!code)
    reply.reason = "cancelled";
  else if (*code != CURLE_OK)
    reply.reason = connection->error[0] != '\0' ? connection->error.data() : curl_easy_strerror(*code);
  const std::lock_guard lock(mutex_);
  if (idle_.size() < idle_max) idle_.push_back(std::move(connection));
  return reply;
}

}  // namespace edgelog::bucket
