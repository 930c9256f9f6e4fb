#pragma once
// A libcurl handle with the options that buckets, alerts and webhook sinks share: which proxy applies, which CAs are
// trusted, and how a failure is described. It follows no redirect. One thread uses it at a time.
#include <curl/curl.h>

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::curl {

struct Target {
  std::string url;
  std::string user_agent;
  // Empty means the CAs of SSL_CERT_FILE and SSL_CERT_DIR, or else those of the system.
  std::string ca_file = {};
  // A URL, or empty for a direct connection. Without a value, the variables https_proxy, all_proxy and no_proxy decide,
  // except that loopback is always reached directly.
  std::optional<std::string> proxy = {};
};

// Returns one part of a URL. It is empty if the URL is malformed or lacks that part.
std::string url_part(const std::string& url, CURLUPart which);

class Handle {
 public:
  Handle();
  Handle(const Handle&) = delete;
  Handle& operator=(const Handle&) = delete;

  // Forgets all options and sets those for `target`. Open connections stay open.
  void reset(const Target& target);
  void set(CURLoption option, auto value) { curl_easy_setopt(get(), option, value); }
  // Sets the headers or the recipients. The handle keeps one list, until the next call.
  void set_list(CURLoption option, const std::vector<std::string>& lines);
  // Sets the request's body, which must outlive the transfer.
  void set_body(std::string_view body);

  CURL* get() const { return easy_.get(); }
  // The status code of the last answer, or 0 if there was none.
  int status() const;
  // Explains why the last transfer ended with `code`.
  std::string describe(CURLcode code) const;

 private:
  std::array<char, CURL_ERROR_SIZE> error_{};
  std::unique_ptr<curl_slist, void (*)(curl_slist*)> list_{nullptr, curl_slist_free_all};
  std::unique_ptr<CURL, void (*)(CURL*)> easy_{nullptr, curl_easy_cleanup};
};

}  // namespace edgelog::curl
