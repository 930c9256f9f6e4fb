#include "enrol/adapters/import.h"

#include <fmt/format.h>

#include "common/io/files.h"
#include "common/text/strings.h"
#include "enrol/adapters/authority.h"
#include "enrol/core/access_files.h"
#include "enrol/core/mosquitto_text.h"

namespace edgelog::enrol {
namespace {

void add_authority(Form& files, const Authority& authority) {
  files.add("ca.key", authority.key().private_pem());
  files.add("ca.pem", authority.certificate().pem());
}

// Nothing if the file is absent.
Result<std::optional<Certificate>> certificate_in(const std::string& path) {
  if (!io::file_exists(path)) return std::optional<Certificate>();
  const auto text = TAKE(io::read_file(path));
  auto certificate = Certificate::from_pem(text);
  if (!certificate) return Error{Code::invalid, path + ": expected a certificate in PEM format"};
  return certificate;
}

Result<Authority> import_authority(const std::string& folder) {
  if (!io::file_exists(folder + "/ca.pem")) return Authority::create();  // it had passwords only
  if (!io::file_exists(folder + "/ca.key"))
    return Error{Code::invalid, folder +
                                    " has ca.pem but no ca.key: import on the server that has the CA's key, and "
                                    "let this one join it"};
  const auto key = TAKE(io::read_file(folder + "/ca.key"));
  const auto certificate = TAKE(io::read_file(folder + "/ca.pem"));
  const auto authority = Authority::from_pem(key, certificate);
  if (!authority) return Error{Code::invalid, fmt::format("{}: {}", folder, authority.error().what)};
  return authority->with_unlimited_dates();
}

Status import_sites(const std::string& folder, const std::string& passwd, std::vector<Fact>& facts) {
  for (const std::string& line : text::split(passwd, '\n')) {
    const std::string name = line.substr(0, line.find(':'));
    if (!check_site_name(name)) continue;
    const auto certificate = TAKE(certificate_in(fmt::format("{}/{}.pem", folder, name)));
    facts.push_back(Register::imported(name, certificate.has_value() ? certificate->serial() : ""));
  }
  return Ok{};
}

// The database of `openssl ca`: status, expiry, time of revocation, serial number, and more, separated by tabs.
Status import_revocations(const std::string& path, std::vector<Fact>& facts) {
  if (!io::file_exists(path)) return Ok{};
  const auto text = TAKE(io::read_file(path));
  for (const std::string& line : text::split(text, '\n')) {
    const std::vector<std::string> columns = text::split(line, '\t');
    if (columns.size() < 4 || columns[0] != "R") continue;
    facts.push_back(Register::blocked(text::lower_case(columns[3])));
  }
  return Ok{};
}

}  // namespace

Origin new_server_credentials() {
  Origin origin;
  add_authority(origin.files, Authority::create());
  origin.files.add("acl", new_rules());
  std::string passwd;
  for (const std::string user : {"gateway", "monitor"}) {
    const std::string password = text::hex(random_bytes(16));
    origin.files.add(user + ".password", password + "\n");
    passwd += password_line(user, password);
  }
  origin.files.add("passwd", passwd);
  return origin;
}

Result<Origin> import_origin(const std::string& folder) {
  const auto conf = TAKE(io::read_file(folder + "/mosquitto.conf"));
  const auto acl = io::read_file(folder + "/acl");
  const auto authority = TAKE(import_authority(folder));
  TRY(acl);
  TRY(checked_rules(*acl, folder + "/acl"));
  Origin origin{.files = {{"acl", imported_rules(*acl)}}, .conf = conf};
  add_authority(origin.files, authority);
  for (const char* file : {"passwd", "gateway.password", "monitor.password"}) {
    auto text = TAKE(io::read_file(folder + "/" + file));
    origin.files.add(file, std::move(text));
  }
  TRY(checked_passwords(origin.files.text("passwd"), folder + "/passwd"));
  TRY(import_sites(folder, origin.files.text("passwd"), origin.facts));
  TRY(import_revocations(folder + "/revoked.txt", origin.facts));
  const auto server = TAKE(certificate_in(folder + "/server.pem"));
  if (server.has_value()) origin.hosts = server->hosts();
  return origin;
}

}  // namespace edgelog::enrol
