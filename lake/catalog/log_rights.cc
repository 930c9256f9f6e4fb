#include "lake/catalog/log_rights.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/bucket/signature.h"
#include "common/text/base64.h"
#include "common/text/host.h"
#include "common/text/strings.h"
#include "lake/reader/batches.h"
#include "lake/reader/catalog_client.h"
#include "lake/reader/offers.h"
#include "ops/kafka/users.h"

namespace edgelog::catalog {
namespace {

constexpr Duration permit_lifetime = seconds(10), answer_timeout = seconds(4);

std::optional<sasl::Credentials> login_in(const http::Request& request) {
  std::string_view encoded = request.header("authorization");
  const std::string_view mechanism = request.header(ops::mechanism_header);
  if (text::take_until(encoded, ' ') != "Basic" || std::ranges::count(sasl::mechanisms, mechanism) == 0)
    return std::nullopt;
  const std::string both = text::from_base64(encoded).value_or("");
  std::string_view password = both;
  const std::string user = bucket::percent_decode(text::take_until(password, ':'));
  if (user.empty() || password.empty()) return std::nullopt;
  return sasl::Credentials{std::string(mechanism), user, std::string(password)};
}

// A broker checks the right before the offset, so no event has to travel. Any leader that answers will do.
Status check_may_fetch(ops::Cluster& cluster, const ops::Topic& topic) {
  Status verdict = Error{Code::timeout, "the topic has no leader"};
  for (const ops::Partition& partition : topic.partitions) {
    const auto fetched = ops::fetch_batches(cluster, {topic.name, partition.index, INT64_MAX / 2}, 1);
    if (fetched || fetched.error().code == Code::not_found) return Ok{};
    verdict = fetched.error();
    if (fetched.error().code != Code::timeout) break;
  }
  return verdict;
}

// A compacted topic is not announced, since its table has values that the log's readers may no longer see.
Status check_is_announced(ops::Cluster& cluster, const std::string& topic) {
  const auto offers = TAKE(ops::read_offers_or_denial(cluster));
  if (ops::offers_of(offers, topic, ops::QueryResults::included).empty())
    return Error{Code::not_found, "it offers no union read of this topic"};
  return Ok{};
}

// The brokers' superuser has no ACLs, but may read those of others. A log without logins has no administrators.
Result<LogRights::Permit> permit_of_administrator(ops::Cluster& cluster) {
  const std::optional<sasl::Credentials>& login = cluster.options().security.login;
  const LogRights::Permit permit{login ? login->user : "ANONYMOUS", {}, io::boottime_now() + permit_lifetime};
  if (!login) return permit;
  const auto user = ops::read_user(cluster, login->user);
  if (!user && user.error().code == Code::timeout) return user.error();
  if (user && (login->user == "admin" || ops::is_administrator(user->rights))) return permit;
  return Error{Code::denied, "only an administrator may copy a lake"};
}

}  // namespace

Status check_log_decides(const ops::ClusterOptions& own_login, const Settings& settings) {
  const std::string address = settings.address();
  const bool is_local =
      text::is_loopback(settings.listen.host) && text::is_loopback(address.substr(address.find("//") + 2));
  if (own_login.security.login || is_local) return Ok{};
  return Error{
      Code::invalid,
      "with union_read, everybody who reaches this catalog could read the tables, since the worker uses the log "
      "without a login; give it a SASL login, or keep `listen` and `url` on loopback"};
}

// An attempt counts only once it has failed, since one reader sends many requests at once. The pause comes before the
// permits, which would otherwise tell a right guess from a wrong one.
Result<LogRights::Permit> LogRights::admit(const http::Request& request, const std::string& topic) {
  const std::string key = bucket::sha256_hex(fmt::format("{}\n{}", topic, request.header("authorization")));
  const std::string user = login_in(request).value_or(sasl::Credentials{}).user;
  {
    const std::lock_guard lock(mutex_);
    if (delays_.refuses(request.peer, user, io::boottime_now()))
      return Error{Code::full, "too many logins have failed; wait a minute and try again"};
    std::erase_if(permits_, [now = io::boottime_now()](const auto& known) { return known.second.until <= now; });
    if (const auto known = permits_.find(key); known != permits_.end()) return known->second;
  }
  auto permit = ask_log(request, topic);
  const std::lock_guard lock(mutex_);
  if (permit) permits_[key] = *permit;
  if (!permit && permit.error().code == Code::unauthenticated && !user.empty())
    delays_.attempt(request.peer, user, io::boottime_now());
  return permit;
}

void LogRights::forget() {
  const std::lock_guard lock(mutex_);
  permits_.clear();
}

// Neither the worker's login nor its certificate may stand in for the reader's.
Result<LogRights::Permit> LogRights::ask_log(const http::Request& request, const std::string& topic) const {
  ops::ClusterOptions options{own_login_.bootstrap, answer_timeout, own_login_.security};
  io::KafkaSecurity& security = options.security;
  if (security.login) {
    security.login = login_in(request);
    if (!security.login)
      return Error{Code::unauthenticated,
                   "it needs a login with a password, since it cannot pass a client certificate on to the log; "
                   "`edgelog user password NAME` gives the same user one"};
  } else if (topic.empty() && !security.tls.certificate_file.empty()) {
    return Error{Code::denied,
                 "only an administrator may copy a lake, and this one cannot tell who is one; give its worker a SASL "
                 "login instead of a client certificate"};
  } else {
    security.tls.certificate_file = security.tls.key_file = "";
  }
  ops::Cluster cluster(options);
  if (const Status reached = cluster.refresh(topic); !reached) {
    const auto has_refused = [&](const Address& broker) { return cluster.has_refused_login(broker); };
    if (std::ranges::none_of(options.bootstrap, has_refused)) return reached.error();
    return Error{Code::unauthenticated, "the log has refused this user or password"};
  }
  if (topic.empty()) return permit_of_administrator(cluster);
  const auto found = cluster.topic(topic);
  if (!found) return Error{Code::denied, found.error().what};
  TRY(check_may_fetch(cluster, *found));
  TRY(check_is_announced(cluster, topic));
  return Permit{security.login ? security.login->user : "ANONYMOUS", found->id, io::boottime_now() + permit_lifetime};
}

}  // namespace edgelog::catalog
