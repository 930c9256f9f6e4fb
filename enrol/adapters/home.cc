#include "enrol/adapters/home.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/log.h"
#include "common/enrol/client.h"
#include "common/enrol/files.h"
#include "common/io/loop.h"
#include "common/text/strings.h"
#include "enrol/core/mosquitto_text.h"

namespace edgelog::enrol {
namespace {

// Long, because a site whose clock is beyond the end cannot connect.
constexpr Duration server_lifetime = seconds(std::int64_t{3650} * 86'400);
constexpr mode_t for_mosquitto = 0640;

std::string text_or_nothing(const std::string& path) {
  auto text = read_file(path);
  return text ? std::move(*text) : "";
}

Status replace_if_changed(const std::string& path, const std::string& text) {
  if (file_exists(path) && text_or_nothing(path) == text) return Ok{};
  return replace_file(path, text, for_mosquitto);
}

Status make_service_certificate(const std::string& folder) {
  const auto authority = Authority::from_pem(text_or_nothing(folder + "/ca.key"), text_or_nothing(folder + "/ca.pem"));
  if (!authority) return Error{Code::invalid, fmt::format("{}: {}", folder, authority.error().what)};
  const Key key = Key::generate();
  const Certificate certificate =
      authority->issue({.name = std::string(service_name), .key = key, .hosts = {"localhost"}});
  return replace_file(folder + "/service.pem", certificate.pem() + authority->certificate().pem() + key.private_pem());
}

Status make_supervisor_login(const std::string& folder, const std::string& mosquitto_folder) {
  const std::string password = text::hex(random_bytes(16));
  TRY(replace_file(folder + "/supervisor.passwd", password_line(supervisor_user, password)));
  return replace_file(mosquitto_folder + "/supervisor.password", password + "\n", for_mosquitto);
}

}  // namespace

Result<WallMillis> trusted_now() {
  constexpr WallMillis start_of_2025{1'735'689'600'000};
  const WallMillis now = io::wall_now();
  if (now >= start_of_2025) return now;
  return Error{Code::io, fmt::format("the server's clock says {}: set it first", minute_text(now))};
}

Home::Home(std::string folder, const Form& own, Authority authority, const std::string& key_text)
    : folder_(std::move(folder)),
      address_(own.text("address")),
      mosquitto_folder_(own.text("mosquitto")),
      authority_(std::move(authority)),
      ca_fingerprint_(authority_.key().fingerprint()),
      server_token_(text::hex(sha256("edgelog server token\n" + key_text))),
      register_(path("register")) {}

Result<std::unique_ptr<Home>> Home::open(const std::string& folder) {
  const auto own = read_file(folder + "/server");
  if (!own && own.error().code == Code::not_found)
    return Error{Code::not_found, fmt::format("{}: this server is not set up: run `edgelog setup HOST`, or "
                                              "`edgelog-enrol init HOST`",
                                              folder)};
  TRY(own);
  const auto key = read_file(folder + "/ca.key"), certificate = read_file(folder + "/ca.pem");
  TRY(key);
  TRY(certificate);
  auto authority = Authority::from_pem(*key, *certificate);
  if (!authority) return Error{Code::invalid, fmt::format("{}: {}", folder, authority.error().what)};
  const Form fields = Form::parse(own->substr(0, own->find('\n')));
  return std::unique_ptr<Home>(new Home(folder, fields, std::move(*authority), *key));
}

Status Home::settle(const std::string& folder, const std::string& address, const std::string& mosquitto_folder) {
  if (!file_exists(folder + "/service.pem")) TRY(make_service_certificate(folder));
  if (!file_exists(folder + "/supervisor.passwd") || !file_exists(mosquitto_folder + "/supervisor.password"))
    TRY(make_supervisor_login(folder, mosquitto_folder));
  return replace_file(folder + "/server", Form{{"address", address}, {"mosquitto", mosquitto_folder}}.encode() + "\n");
}

// Every server's certificate has the names of all, so that one name may lead to any of them.
Result<std::string> Home::server_certificate(const Register& known) const {
  std::set<std::string> hosts{"localhost", "127.0.0.1", "::1"};
  for (const std::string& host : known.hosts()) hosts.insert(canonical_host(host).value_or("localhost"));
  const std::string key_path = mosquitto_folder_ + "/server.key";
  if (!file_exists(key_path)) TRY(replace_file(key_path, Key::generate().private_pem(), for_mosquitto));
  const auto key_text = read_file(key_path);
  TRY(key_text);
  const auto key = Key::from_private_pem(*key_text);
  if (!key) return Error{Code::corrupt, key_path + ": expected a private key; delete it to get a new one"};
  std::string pem = text_or_nothing(mosquitto_folder_ + "/server.pem");
  const std::vector<std::string> wanted(hosts.begin(), hosts.end());
  if (const auto old = Certificate::from_pem(pem);
      old && old->hosts() == wanted && old->is_signed_by(authority_.key()) &&
      old->key().fingerprint() == key->fingerprint() &&
      io::wall_now() + Duration{server_lifetime.value() / 3 * 2} < old->expires())
    return pem;
  const auto now = trusted_now();
  TRY(now);
  LOG(info, "issuing Mosquitto's certificate for {}", fmt::join(wanted, ", "));
  return authority_
      .issue({.name = "edgelog MQTT server", .key = *key, .expires = *now + server_lifetime, .hosts = wanted})
      .pem();
}

Status Home::publish(const Register& known) const {
  const auto rules = read_file(path("acl")), passwords = read_file(path("passwd"));
  const auto supervisor = read_file(path("supervisor.passwd")), certificate = server_certificate(known);
  for (const auto* each : {&rules, &passwords, &supervisor, &certificate}) TRY(*each);
  const std::pair<const char*, std::string> files[] = {{"acl", access_list(*rules, known)},
                                                       {"passwd", valid_passwords(*passwords, known) + *supervisor},
                                                       {"ca.pem", authority_.certificate().pem()},
                                                       {"server.pem", *certificate}};
  const std::set<std::string> serials = known.ended_serials();
  std::string everything = fmt::format("{}", fmt::join(serials, " "));
  for (const auto& [name, text] : files) {
    TRY(replace_if_changed(mosquitto_folder_ + "/" + name, text));
    everything += text;
  }
  // The supervisor reloads Mosquitto when `version` changes, so that file comes last.
  const std::string version = fmt::format("{}\n{}", text::hex(sha256(everything)), losses(known));
  const std::string version_path = mosquitto_folder_ + "/version", list_path = mosquitto_folder_ + "/crl.pem";
  if (text_or_nothing(version_path) == version && file_exists(list_path)) return Ok{};
  TRY(replace_file(list_path, authority_.revocation_list(serials), for_mosquitto));
  return replace_file(version_path, version, for_mosquitto);
}

Status Home::learn(const std::vector<Fact>& facts) {
  return locked([&](const Register& known) -> Status {
    TRY(append(facts));
    return publish(known);
  });
}

}  // namespace edgelog::enrol
