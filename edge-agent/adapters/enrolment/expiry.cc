#include "edge-agent/adapters/enrolment/expiry.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/text/iso8601.h"

namespace edgelog::agent {
namespace {

std::string expiry_remedy(const CertificateState& certificate) {
  if (certificate.services.empty())
    return fmt::format("nothing renews it: replace {}, or enrol the site", certificate.file);
  if (certificate.refused) return "the server refuses to renew it: " + certificate.failure;
  std::vector<std::string> ways;
  for (const std::string& service : certificate.services) {
    const std::size_t colon = service.rfind(':');
    ways.push_back(fmt::format("TCP port {} of {}", service.substr(colon + 1), service.substr(0, colon)));
  }
  return fmt::format("it cannot be renewed: let the site reach {}, and check that edgelog-enrol runs there ({})",
                     fmt::join(ways, " or "), certificate.failure);
}

}  // namespace

// The words are the same before and after the date, since the last report of a site that is locked out stays on show.
std::string expiry_problem(const CertificateState& certificate, WallMillis now) {
  if (certificate.expires.value() - now.value() > to_millis(expiry_warning)) return {};
  if (!certificate.services.empty() && certificate.failure.empty()) return {};
  const std::string time = text::format_iso8601(certificate.expires);
  return fmt::format("the site cannot connect after {} {} UTC, when its certificate expires, and {}",
                     time.substr(0, 10), time.substr(11, 5), expiry_remedy(certificate));
}

}  // namespace edgelog::agent
