#include "enrol/adapters/request_handler.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "common/base/log.h"
#include "common/enrol/succession.h"
#include "common/io/files.h"
#include "common/io/loop.h"
#include "common/text/strings.h"
#include "enrol/adapters/running_mosquitto.h"

namespace edgelog::enrol {
namespace {

constexpr std::size_t facts_per_answer = 4000;

std::string bundle_path(const ServerFolder& home, std::string_view secret) {
  return home.path("joins/" + serial_of(secret));
}

// The CA that the site has said, over its own signature, that it trusts. It is empty unless that is one of ours.
std::string stated_trust(const Form& request, const Key& site, const Authority& authority) {
  const std::string ca = request.text("trusts");
  const auto is_named = [&](const Key& key) { return text::hex(key.fingerprint()) == ca; };
  if (!is_named(authority.key()) && std::ranges::none_of(authority.former_keys(), is_named)) return "";
  return site.has_signed(trust_statement(ca), text::from_hex(request.text("proof")).value_or("")) ? ca : "";
}

}  // namespace

Form RequestHandler::welcome(const Certificate& certificate, const std::vector<Server>& servers) const {
  const Duration again = std::min(seconds(86'400), Duration{lifetime_.value() / 3});
  Form answer{{"certificate", certificate.pem()},
              {"ca", home_.authority().certificate().pem()},
              {"again_ms", std::to_string(to_millis(again))}};
  for (const Server& server : servers) {
    answer.add("mqtt", server.mqtt);
    answer.add("service", server.address);
  }
  return answer;
}

Result<Form> RequestHandler::enrol(const Form& request) {
  const auto key = Key::from_public_pem(request.text("key"));
  if (!key || !key->is_p256())
    return Error{Code::invalid, "key: expected a public key on the curve P-256, in PEM format"};
  const auto now = TAKE(trusted_now());
  const Claim claim{.serial = serial_of(request.text("secret")),
                    .key = text::hex(key->fingerprint()),
                    .server = home_.address(),
                    .expected = request.text("name")};
  std::string name, site;
  std::vector<Server> servers;
  const Status done = home_.locked([&](const Register& known) -> Status {
    const auto fact = TAKE(known.enrol(claim, now));
    TRY(home_.append({fact}));
    name = known.name_of(claim.serial);
    servers = known.servers();
    const Site& enrolled = known.sites().at(name);
    site = enrolled.credentials.at(claim.serial).site;
    if (enrolled.credentials.size() == 1 && !enrolled.revoked) return Ok{};  // Mosquitto's files stay the same
    return home_.publish(known);
  });
  TRY(done);
  LOG(info, "enrolled {}", name);
  Form answer = welcome(home_.authority().issue({name, *key, now + lifetime_, claim.serial}), servers);
  answer.add("site", site);
  return answer;
}

// Needs no proof of the private key: the new certificate is for the same key, and useless without it.
Result<Form> RequestHandler::renew(const Form& request) {
  const Authority& authority = home_.authority();
  const auto old = Certificate::from_pem(request.text("certificate"));
  const auto has_signed = [&](const Key& key) { return old && old->is_for_clients() && old->is_signed_by(key); };
  const bool is_current = has_signed(authority.key());
  if (!is_current && std::ranges::none_of(authority.former_keys(), has_signed))
    return Error{Code::invalid, "expected a site's certificate that this installation's CA signed; enrol again"};
  const auto now = TAKE(trusted_now());
  const Claim shown{old->serial(), text::hex(old->key().fingerprint())};
  const std::string trusts = stated_trust(request, old->key(), authority);
  std::vector<Server> servers;
  const Status done = home_.locked([&](const Register& known) -> Status {
    servers = known.servers();
    TRY(known.may_renew(old->name(), old->serial()));
    if (!is_current && known.registered(old->name(), shown) == nullptr)  // R7
      return Error{Code::not_found, "the CA was replaced, and this server does not know the site's key; enrol again"};
    if (const auto missing = known.missing_enrolment(old->name(), shown, now)) TRY(home_.append({*missing}));
    const auto changed = known.changed_trust(old->name(), shown, trusts, now);
    return changed ? home_.append({*changed}) : Ok{};
  });
  TRY(done);
  const std::int64_t left_ms = old->expires().value() - now.value(), third_ms = to_millis(lifetime_) / 3;
  if (is_current && left_ms > 2 * third_ms && left_ms < 4 * third_ms) return welcome(*old, servers);
  return welcome(authority.issue({old->name(), old->key(), now + lifetime_, old->serial()}), servers);
}

// The first claim is stored, so that only the same machine can ask again after a lost answer.
Result<Form> RequestHandler::join(const Form& request) {
  const std::string path = bundle_path(home_, request.text("secret")), claim = text::hex(sha256(request.text("claim")));
  Form answer;
  const Status done = home_.locked([&](const Register&) -> Status {
    if (!io::file_exists(path)) return Error{Code::not_found, "unknown code: this server has no such invitation"};
    const auto text = TAKE(io::read_file(path));
    Form stored = Form::parse(text);
    if (const WallMillis expires{stored.number("expires")}; io::wall_now() >= expires)
      return Error{Code::invalid, fmt::format("expired code: it ended on {}; get a new one", minute_text(expires))};
    if (stored.text("claim").empty()) stored.add("claim", claim);
    if (stored.text("claim") != claim)
      return Error{Code::invalid, "used code: another server has joined with it; get a new one"};
    TRY(io::replace_file(path, stored.encode()));
    answer.add("bundle", stored.text("bundle"));
    for (const char* file : shared_files) {
      auto content = TAKE(home_.shared_file(file));
      answer.add(file, std::move(content));
    }
    return Ok{};
  });
  TRY(done);
  LOG(info, "a server has received the CA");
  return answer;
}

Result<Form> RequestHandler::sync(const Form& request) {
  const std::vector<Fact> told = request.texts("fact");
  Form answer{{"run", run_}};
  const Status done = home_.locked([&](const Register& known) -> Status {
    const std::size_t before = known.facts().size();
    TRY(home_.append(told));
    const auto& facts = known.facts();
    if (facts.size() > before || request.text("from").empty()) TRY(home_.publish(known));
    if (request.text("from").empty()) return Ok{};  // it only tells
    const auto asked = request.text("run") == run_ ? static_cast<std::size_t>(request.number("from")) : 0;
    const std::size_t from = std::min(asked, facts.size()), to = std::min(from + facts_per_answer, facts.size());
    for (std::size_t i = from; i < to; ++i) answer.add("fact", std::string(facts[i]));
    answer.add("next", std::to_string(to));
    answer.add("left", std::to_string(facts.size() - to));
    return Ok{};
  });
  TRY(done);
  if (request.text("from").empty()) TRY(confirm_access(home_.mosquitto_folder(), seconds(5)));
  return answer;
}

Result<Invitation> invite_server(const ServerFolder& home, const std::string& bundle, Duration valid) {
  const auto now = TAKE(trusted_now());
  auto invitation = Invitation::make(Guest::server, home.service_at(home.address()));
  const Form stored{{"expires", std::to_string((now + valid).value())}, {"bundle", bundle}};
  TRY(io::make_folder(home.path("joins")));
  TRY(io::replace_file(bundle_path(home, invitation.secret), stored.encode()));
  return invitation;
}

Status drop_expired_bundles(const ServerFolder& home) {
  std::error_code error;
  for (std::filesystem::directory_iterator file(home.path("joins"), error), end; file != end; file.increment(error)) {
    const auto text = io::read_file(file->path());
    if (!text || file->path().has_extension()) continue;  // it is being written
    const Form stored = Form::parse(*text);
    if (!stored.text("bundle").empty() && io::wall_now() >= WallMillis{stored.number("expires")})
      TRY(io::replace_file(file->path(), Form{{"expires", stored.text("expires")}}.encode()));
  }
  return Ok{};
}

}  // namespace edgelog::enrol
