#include "common/curl/handle.h"

#include <cstdlib>
#include <tuple>

#include "common/base/assert.h"
#include "common/text/host.h"

namespace edgelog::curl {

std::string url_part(const std::string& url, CURLUPart which) {
  const std::unique_ptr<CURLU, void (*)(CURLU*)> parsed(curl_url(), curl_url_cleanup);
  char* part = nullptr;
  if (curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0) != CURLUE_OK) return "";
  std::ignore = curl_url_get(parsed.get(), which, &part, 0);
  const std::unique_ptr<char, void (*)(void*)> owner(part, curl_free);
  return part ? part : "";
}

Handle::Handle() {
  static const CURLcode started = curl_global_init(CURL_GLOBAL_DEFAULT);
  ASSERT(started == CURLE_OK);
  easy_.reset(curl_easy_init());
  ASSERT(easy_ != nullptr);
}

void Handle::reset(const Target& target) {
  curl_easy_reset(get());
  error_[0] = '\0';
  set(CURLOPT_ERRORBUFFER, error_.data());
  set(CURLOPT_URL, target.url.c_str());
  set(CURLOPT_USERAGENT, target.user_agent.c_str());
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_QUICK_EXIT, 1L);  // Otherwise a stop waits for the name server.
  set(CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
  if (target.proxy) {
    set(CURLOPT_PROXY, target.proxy->c_str());
    set(CURLOPT_NOPROXY, "");
  } else if (text::is_loopback(url_part(target.url, CURLUPART_HOST))) {
    set(CURLOPT_PROXY, "");
  }
  if (!target.ca_file.empty()) {
    set(CURLOPT_CAINFO, target.ca_file.c_str());
    set(CURLOPT_CAPATH, nullptr);
    return;
  }
  // libcurl does not read OpenSSL's variables by itself.
  if (const char* file = std::getenv("SSL_CERT_FILE")) set(CURLOPT_CAINFO, file);
  if (const char* folder = std::getenv("SSL_CERT_DIR")) set(CURLOPT_CAPATH, folder);
}

void Handle::set_list(CURLoption option, const std::vector<std::string>& lines) {
  list_.reset();
  for (const std::string& line : lines) list_.reset(curl_slist_append(list_.release(), line.c_str()));
  set(option, list_.get());
}

void Handle::set_body(std::string_view body) {
  set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
  set(CURLOPT_POSTFIELDS, body.empty() ? "" : body.data());
}

int Handle::status() const {
  long code = 0;
  curl_easy_getinfo(get(), CURLINFO_RESPONSE_CODE, &code);
  return static_cast<int>(code);
}

std::string Handle::describe(CURLcode code) const {
  return error_[0] != '\0' ? error_.data() : curl_easy_strerror(code);
}

}  // namespace edgelog::curl
