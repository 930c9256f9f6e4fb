#pragma once
// A webhook over HTTP or HTTPS through libcurl, with one connection that stays open. It follows no redirect. Since
// events say where people were, it uses only the proxy that it is given, and none from the environment. One thread.
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/curl/handle.h"
#include "connect/port/webhook.h"

namespace edgelog::connect {

// The lines "Name: value" of a file; none for an empty path. Errors do not show its content.
Result<std::vector<std::string>> read_header_lines(const std::string& path);

class HttpWebhook : public Webhook {
 public:
  // `headers_file` is read again after each failure. Two seconds after `stop` is set, a request is abandoned.
  HttpWebhook(const std::string& url, const std::string& proxy, std::string headers_file, Duration timeout,
              const std::atomic<bool>& stop, std::string content_type = "application/json");
  Reply post(std::string_view body, const std::vector<Header>& headers) override;
  void keep_answers_up_to(std::size_t bytes) { answer_bytes_max_ = bytes; }

 private:
  static int on_progress(void* self, std::int64_t, std::int64_t, std::int64_t, std::int64_t);

  curl::Handle curl_;
  std::string headers_file_, content_type_;
  std::optional<std::vector<std::string>> own_;  // its lines
  const std::atomic<bool>& stop_;
  std::size_t answer_bytes_max_ = 4096;
  Instant abandon_ = never;
};

}  // namespace edgelog::connect
