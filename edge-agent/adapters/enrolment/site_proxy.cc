#include "edge-agent/adapters/enrolment/site_proxy.h"

#include <unistd.h>

#include <cerrno>
#include <cstdlib>

#include "common/base/log.h"
#include "common/io/files.h"
#include "edge-agent/adapters/enrolment/enrolment.h"

namespace edgelog::agent {
namespace {

std::string variable(const char* name) {
  const char* const value = std::getenv(name);
  return value != nullptr ? value : "";
}

Result<SiteProxy> proxy_at(const std::string& url, const std::string& source) {
  auto proxy = io::Proxy::parse(url);
  if (!proxy) return Error{Code::invalid, source + ": " + proxy.error().what};
  return SiteProxy{std::move(*proxy), url};
}

}  // namespace

Result<SiteProxy> SiteProxy::choose(const std::string& setting, bool tls, const std::string& data) {
  if (setting == "none") return SiteProxy{};
  if (!setting.empty()) return proxy_at(setting, "uplink.proxy");
  // Like curl, this ignores HTTP_PROXY, which a web server sets from a header of its client.
  const char* const name = !tls ? "http_proxy" : variable("https_proxy").empty() ? "HTTPS_PROXY" : "https_proxy";
  if (const std::string url = variable(name); !url.empty()) {
    auto found = proxy_at(url, name);
    if (found) {
      found->proxy.exceptions = variable("no_proxy") + "," + variable("NO_PROXY");
      if (!tls) found->proxy.exceptions += ",localhost,127.0.0.1,::1";
      return found;
    }
    LOG(warning, "{}; ignoring the variable", found.error().what);  // it may be meant for other programs
  }
  const std::string path = enrolment_files(data).proxy;
  const auto noted = io::read_file(path);
  if (!noted) return SiteProxy{};
  return proxy_at(noted->substr(0, noted->find_first_of("\r\n")), path);
}

Status SiteProxy::remember(const std::string& data) const {
  const std::string path = enrolment_files(data).proxy;
  if (!url.empty()) return io::replace_file(path, url + "\n");
  if (::unlink(path.c_str()) != 0 && errno != ENOENT) return io::system_error("remove", path);
  return Ok{};
}

void hide_proxy_variables() {
  for (const char* name : {"http_proxy", "https_proxy"}) ::unsetenv(name);
}

}  // namespace edgelog::agent
