#include "cloud-broker/server/audit.h"

namespace edgelog::broker {

namespace {

std::string origin_text(const Caller& caller) {
  if (caller.listener.empty()) return fmt::format("{} on the open port", caller.address());
  return fmt::format("{} on listener {}", caller.address(), caller.listener);
}

std::string caller_text(const Caller& caller) {
  return fmt::format("{} from {}", access::in_quotes(caller.principal), origin_text(caller));
}

std::string omitted_text(std::uint64_t lines) {
  return lines > 0 ? fmt::format(" ({} more were not logged)", lines) : "";
}

}  // namespace

void Audit::Warnings::write(Instant now, const std::string& line) {
  if (now >= forget_at_) {
    recent_.clear();
    forget_at_ = now + seconds(60);
  }
  std::uint64_t omitted = 0;
  if (recent_.contains(line) || !limit_.pass(now, omitted)) return;
  recent_.insert(line);
  LOG(warning, "{}{}", line, omitted_text(omitted));
}

void Audit::logged_in(const Caller& caller) {
  metrics_.logins.add();
  LOG(debug, "logged in: {}", caller_text(caller));
}

void Audit::login_failed(Instant now, const Caller& caller, const std::string& why) {
  metrics_.failed_logins.add();
  logins_.write(now, fmt::format("login failed from {}: {}", origin_text(caller), why));
}

void Audit::denied(Instant now, const Caller& caller, const Denial& denial) {
  metrics_.denials.add();
  denials_.write(now, fmt::format("denied {} to {}: it needs an ACL that allows {} on {} {}, and none that denies it",
                                  denial.api, caller_text(caller), name_of(denial.operation), name_of(denial.resource),
                                  access::in_quotes(denial.name)));
}

void Audit::changed(Instant now, const Caller& caller, const access::Record& record) {
  std::uint64_t omitted = 0;
  if (changes_.pass(now, omitted))
    LOG(info, "{} {}{}", caller_text(caller), access::to_text(record), omitted_text(omitted));
}

}  // namespace edgelog::broker
