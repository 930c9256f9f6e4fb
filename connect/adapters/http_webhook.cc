#include "connect/adapters/http_webhook.h"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>

#include "common/io/loop.h"
#include "common/text/percent.h"
#include "connect/core/sheet.h"

namespace edgelog::connect {
namespace {

struct KeptBody {
  std::size_t bytes_max;
  std::string bytes = {};
};

std::size_t keep_start_of_body(char* data, std::size_t, std::size_t size, void* body) {
  auto& kept = *static_cast<KeptBody*>(body);
  kept.bytes.append(data, std::min(size, kept.bytes_max - kept.bytes.size()));
  return size;
}

std::size_t keep_reason_phrase(char* data, std::size_t, std::size_t size, void* reason) {
  constexpr std::size_t begin = sizeof "HTTP/1.1 200", phrase_max = 100;
  std::string_view line(data, size);
  line = line.substr(0, line.find_first_of("\r\n"));
  if (line.starts_with("HTTP/"))
    *static_cast<std::string*>(reason) = line.substr(std::min(begin, line.size()), phrase_max);
  return size;
}

}  // namespace

Result<std::vector<std::string>> read_header_lines(const std::string& path) {
  std::vector<std::string> lines;
  if (path.empty()) return lines;
  std::ifstream file(path);
  int number = 0;
  for (std::string line; std::getline(file, line);) {
    if (++number == 1 && line.starts_with("\xef\xbb\xbf")) line.erase(0, 3);
    line.erase(line.find_last_not_of("\r\t ") + 1);
    if (line.empty() || line.front() == '#') continue;
    const std::size_t colon = line.find(':');
    if (colon == 0 || colon >= line.find_first_of(" \t") || line.find('\r') != std::string::npos)
      return Error{Code::invalid, fmt::format("headers_file {}:{}: expected \"Name: value\"", path, number)};
    if (colon + 1 == line.size()) line.back() = ';';  // libcurl's way to send an empty value
    lines.push_back(line);
  }
  if (!file.eof()) return Error{Code::invalid, fmt::format("headers_file {} cannot be read", path)};
  return lines;
}

HttpWebhook::HttpWebhook(const std::string& url, const std::string& proxy, std::string headers_file, Duration timeout,
                         const std::atomic<bool>& stop, std::string content_type)
    : headers_file_(std::move(headers_file)), content_type_(std::move(content_type)), stop_(stop) {
  const std::string visible = text::percent_encoded(url, text::is_visible_ascii);
  curl_.reset({.url = visible, .user_agent = "edgelog-connect", .proxy = proxy});
  curl_.set(CURLOPT_TIMEOUT_MS, static_cast<long>(std::max<std::int64_t>(1, to_millis(timeout))));
  curl_.set(CURLOPT_WRITEFUNCTION, keep_start_of_body);
  curl_.set(CURLOPT_HEADERFUNCTION, keep_reason_phrase);
  curl_.set(CURLOPT_XFERINFOFUNCTION, on_progress);
  curl_.set(CURLOPT_XFERINFODATA, this);
  curl_.set(CURLOPT_NOPROGRESS, 0L);
}

int HttpWebhook::on_progress(void* self, std::int64_t, std::int64_t, std::int64_t, std::int64_t) {
  auto& webhook = *static_cast<HttpWebhook*>(self);
  if (webhook.stop_ && webhook.abandon_ == never) webhook.abandon_ = io::boottime_now() + milliseconds(900);
  return io::boottime_now() >= webhook.abandon_ ? 1 : 0;
}

Webhook::Reply HttpWebhook::post(std::string_view body, const std::vector<Header>& headers) {
  if (!own_) {
    auto lines = read_header_lines(headers_file_);
    if (!lines) return {0, lines.error().what, {}};
    if (std::none_of(lines->begin(), lines->end(),
                     [](const auto& line) { return folded(line, true).starts_with("content-type:"); }))
      lines->push_back("Content-Type: " + content_type_);
    own_ = std::move(*lines);
  }
  std::vector<std::string> all_headers = *own_;
  all_headers.emplace_back("Expect:");
  for (const auto& [name, value] : headers) all_headers.push_back(name + (value.empty() ? ";" : ": " + value));
  std::string phrase;
  KeptBody answer{answer_bytes_max_};
  curl_.set(CURLOPT_WRITEDATA, &answer);
  curl_.set_list(CURLOPT_HTTPHEADER, all_headers);
  curl_.set(CURLOPT_HEADERDATA, &phrase);
  curl_.set_body(body);
  const CURLcode code = curl_easy_perform(curl_.get());
  const int status = curl_.status();
  curl_off_t pause = 0;
  curl_easy_getinfo(curl_.get(), CURLINFO_RETRY_AFTER, &pause);
  if (code != CURLE_OK || status >= 400) own_.reset();
  if (code != CURLE_OK)
    return {0,
            fmt::format("webhook: {}", code == CURLE_OUT_OF_MEMORY ? "a header is too long" : curl_easy_strerror(code)),
            {}};
  return {status, std::move(phrase), seconds(std::clamp<std::int64_t>(pause, 0, 86'400)), std::move(answer.bytes)};
}

}  // namespace edgelog::connect
