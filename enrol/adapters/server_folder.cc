#include "enrol/adapters/server_folder.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/log.h"
#include "common/config/quantity.h"
#include "common/enrol/client.h"
#include "common/io/files.h"
#include "common/io/loop.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "enrol/adapters/conf_check.h"
#include "enrol/core/access_files.h"
#include "enrol/core/mosquitto_text.h"

namespace edgelog::enrol {
namespace {

// Long, because a site whose clock is beyond the end cannot connect.
constexpr Duration server_lifetime = seconds(std::int64_t{3650} * 86'400);
constexpr mode_t for_mosquitto = 0640;
constexpr std::size_t service_ports_max = 4;

std::string text_or_nothing(const std::string& path) {
  auto text = io::read_file(path);
  return text ? std::move(*text) : "";
}

Status replace_if_changed(const std::string& path, const std::string& text) {
  if (io::file_exists(path) && text_or_nothing(path) == text) return Ok{};
  return io::replace_file(path, text, for_mosquitto);
}

Status make_service_certificate(const std::string& folder) {
  const auto authority = Authority::from_pem(text_or_nothing(folder + "/ca.key"), text_or_nothing(folder + "/ca.pem"));
  if (!authority) return Error{Code::invalid, fmt::format("{}: {}", folder, authority.error().what)};
  const Key key = Key::generate();
  const Certificate certificate =
      authority->issue({.name = std::string(service_name), .key = key, .hosts = {"localhost"}});
  return io::replace_file(folder + "/service.pem", certificate.pem() + authority->chain_pem() + key.private_pem());
}

std::string token_of(const std::string& key_text) { return text::hex(sha256("edgelog server token\n" + key_text)); }

Form read_settings(const std::string& folder) {
  const std::string text = text_or_nothing(folder + "/server");
  return Form::parse(text.substr(0, text.find('\n')));
}

std::vector<std::uint16_t> service_ports(const Form& own) {
  const std::string address = own.text("address");
  std::vector<std::uint16_t> ports{text::number_in<std::uint16_t>(address.substr(address.rfind(':') + 1))};
  for (const std::string& port : own.texts("earlier_port")) ports.push_back(text::number_in<std::uint16_t>(port));
  return ports;
}

Result<std::string> checked_source(const std::string& name, const std::string& path) {
  const auto text = TAKE(io::read_file(path));
  return name == "acl" ? checked_rules(text, path) : checked_passwords(text, path);
}

}  // namespace

Result<WallMillis> trusted_now() {
  constexpr WallMillis start_of_2025{1'735'689'600'000};
  const WallMillis now = io::wall_now();
  if (now >= start_of_2025) return now;
  return Error{Code::io, fmt::format("the server's clock says {}: set it first", minute_text(now))};
}

ServerFolder::ServerFolder(std::string folder, const Form& own, Authority authority, const std::string& key_text)
    : folder_(std::move(folder)),
      settings_(own.encode()),
      address_(own.text("address")),
      mosquitto_folder_(own.text("mosquitto")),
      ports_(service_ports(own)),
      authority_(std::move(authority)),
      ca_fingerprint_(authority_.key().fingerprint()),
      server_token_(token_of(key_text)),
      register_(path("register")) {}

Result<std::unique_ptr<ServerFolder>> ServerFolder::open(const std::string& folder) {
  const auto own = io::read_file(folder + "/server");
  if (!own && own.error().code == Code::not_found)
    return Error{Code::not_found, fmt::format("{}: this server is not set up: run `edgelog setup HOST`, or "
                                              "`edgelog-enrol init HOST`",
                                              folder)};
  TRY(own);
  const auto key = TAKE(io::read_file(folder + "/ca.key"));
  const auto certificate = TAKE(io::read_file(folder + "/ca.pem"));
  auto authority = Authority::from_pem(key, certificate);
  if (!authority) return Error{Code::invalid, fmt::format("{}: {}", folder, authority.error().what)};
  const Form fields = Form::parse(own->substr(0, own->find('\n')));
  return std::unique_ptr<ServerFolder>(new ServerFolder(folder, fields, std::move(*authority), key));
}

Status ServerFolder::settle(const std::string& folder, const std::string& address,
                            const std::string& mosquitto_folder) {
  if (!io::file_exists(folder + "/service.pem")) TRY(make_service_certificate(folder));
  Form settings{{"address", address}, {"mosquitto", mosquitto_folder}};
  std::vector<std::uint16_t> earlier = service_ports(read_settings(folder));
  std::erase_if(earlier, [own = service_ports(settings)[0]](std::uint16_t port) { return port == 0 || port == own; });
  earlier.resize(std::min(earlier.size(), service_ports_max - 1));
  for (const std::uint16_t port : earlier) settings.add("earlier_port", std::to_string(port));
  return io::replace_file(folder + "/server", settings.encode() + "\n");
}

bool ServerFolder::is_outdated() const { return read_settings(folder_).encode() != settings_ || has_former_ca(); }

bool ServerFolder::has_former_ca() const {
  const auto key_text = io::read_file(path("ca.key"));
  return key_text && token_of(*key_text) != server_token_;
}

Status ServerFolder::locked(const std::function<Status(const Register&)>& work) {
  return register_.locked([&](const Register& known) -> Status {
    if (has_former_ca()) return Error{Code::io, "the CA has just been replaced; try again"};
    return work(known);
  });
}

// A replacement changes only ca.key. Whoever had the old one has the other keys too, so they are not kept.
Status ServerFolder::follow_own_ca() const {
  if (authority_.former_keys().empty()) return Ok{};
  const auto is_current = [this](const std::string& file) {
    const auto certificate = Certificate::from_pem(text_or_nothing(file));
    return certificate && certificate->is_signed_by(authority_.key());
  };
  TRY(replace_if_changed(path("ca.pem"), authority_.certificate().pem()));
  if (!is_current(path("service.pem"))) TRY(make_service_certificate(folder_));
  if (is_current(mosquitto_folder_ + "/server.pem")) return Ok{};
  return io::replace_file(mosquitto_folder_ + "/server.key", Key::generate().private_pem(), for_mosquitto);
}

// The hash is made from the password each time, so that the two cannot differ after one folder is restored.
Result<std::string> ServerFolder::supervisor_login() const {
  const std::string path = mosquitto_folder_ + "/supervisor.password";
  if (text_or_nothing(path).empty()) TRY(io::replace_file(path, text::hex(random_bytes(16)) + "\n", for_mosquitto));
  const auto password = TAKE(config::read_secret(path));
  return password_line(supervisor_user, password);
}

// A revocation must not wait for the operator to correct a line. The last resort is for a mistake from before 0.4.
Result<std::string> ServerFolder::shared_file(const std::string& name) const {
  if (name != "acl" && name != "passwd") return io::read_file(path(name));
  for (const std::string& source : {path(name), path(name + ".good")})
    if (auto entries = checked_source(name, source)) return entries;
  if (name == "acl") return new_rules();
  const auto passwords = TAKE(io::read_file(path(name)));
  return usable_passwords(passwords);
}

Status ServerFolder::review_entries(const std::string& name) const {
  const auto entries = TAKE(checked_source(name, path(name)));
  return text_or_nothing(path(name + ".good")) == entries ? Ok{} : io::replace_file(path(name + ".good"), entries);
}

Status ServerFolder::review_conf() const {
  const std::string good = fmt::format("{}/{}", mosquitto_folder_, good_conf_file);
  const auto conf = TAKE(io::read_file(mosquitto_folder_ + "/mosquitto.conf"));
  if (!conf.empty() && conf == text_or_nothing(good)) return Ok{};
  TRY(check_conf(conf, mosquitto_folder_));
  return io::replace_file(good, conf, for_mosquitto);
}

std::vector<std::string> ServerFolder::review_edits() const {
  std::vector<std::string> mistakes;
  for (const Status& review : {review_entries("acl"), review_entries("passwd"), review_conf()})
    if (!review) mistakes.push_back(review.error().what + "; the last good version of that file stays in use");
  return mistakes;
}

// Every server's certificate has the names of all, so that one name may lead to any of them.
Result<std::string> ServerFolder::server_certificate(const Register& known) const {
  std::set<std::string> hosts{"localhost", "127.0.0.1", "::1"};
  for (const std::string& host : known.hosts()) hosts.insert(canonical_host(host).value_or("localhost"));
  const std::string key_path = mosquitto_folder_ + "/server.key";
  if (!io::file_exists(key_path)) TRY(io::replace_file(key_path, Key::generate().private_pem(), for_mosquitto));
  const auto key_text = TAKE(io::read_file(key_path));
  const auto key = Key::from_private_pem(key_text);
  if (!key) return Error{Code::corrupt, key_path + ": expected a private key; delete it to get a new one"};
  std::string pem = text_or_nothing(mosquitto_folder_ + "/server.pem");
  const std::vector<std::string> wanted(hosts.begin(), hosts.end());
  if (const auto old = Certificate::from_pem(pem);
      old && old->hosts() == wanted && old->is_signed_by(authority_.key()) &&
      old->key().fingerprint() == key->fingerprint() &&
      io::wall_now() + Duration{server_lifetime.value() / 3 * 2} < old->expires())
    return pem;
  const auto now = TAKE(trusted_now());
  LOG(info, "issuing Mosquitto's certificate for {}", fmt::join(wanted, ", "));
  return authority_
      .issue({.name = "edgelog MQTT server", .key = *key, .expires = now + server_lifetime, .hosts = wanted})
      .pem();
}

Status ServerFolder::publish(const Register& known) const {
  TRY(follow_own_ca());
  const auto rules = shared_file("acl"), passwords = shared_file("passwd");
  const auto supervisor = supervisor_login(), certificate = server_certificate(known);
  for (const auto* each : {&rules, &passwords, &supervisor, &certificate}) TRY(*each);
  const std::set<std::string> serials = known.ended_serials();
  std::string revoked = text_or_nothing(mosquitto_folder_ + "/crl.pem");
  if (!authority_.revokes_exactly(revoked, serials)) revoked = authority_.revocation_list(serials);
  const std::pair<const char*, std::string> files[] = {{"passwd", valid_passwords(*passwords, known) + *supervisor},
                                                       {"ca.pem", authority_.certificate().pem()},
                                                       {"server.pem", *certificate},
                                                       {"crl.pem", revoked}};
  const std::string access = access_list(*rules, known);
  std::string everything = access;
  for (const auto& [name, text] : files) {
    TRY(replace_if_changed(mosquitto_folder_ + "/" + name, text));
    everything += text;
  }
  // The access list vouches for the other files, so it follows them. The supervisor reloads when `version` changes.
  const std::string version = text::hex(sha256(everything));
  TRY(replace_if_changed(mosquitto_folder_ + "/acl", access + version_rule(version)));
  return replace_if_changed(mosquitto_folder_ + "/version", fmt::format("{}\n{}", version, losses(known)));
}

Status ServerFolder::learn(const std::vector<Fact>& facts) {
  return locked([&](const Register& known) -> Status {
    TRY(append(facts));
    return publish(known);
  });
}

}  // namespace edgelog::enrol
