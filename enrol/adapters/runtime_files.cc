#include "enrol/adapters/runtime_files.h"

#include <fmt/format.h>
#include <openssl/conf.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <cstdlib>
#include <filesystem>
#include <memory>

#include "common/base/log.h"
#include "common/io/files.h"
#include "common/net/tls_context.h"
#include "enrol/adapters/conf_check.h"
#include "enrol/core/access_files.h"
#include "enrol/core/mosquitto_conf.h"

namespace edgelog::enrol {
namespace {

// A section that is opened again keeps its other settings, so this follows the system's own names (config(5)).
std::string openssl_settings_without_tickets() {
  const std::unique_ptr<char, void (*)(char*)> path(CONF_get1_default_config_file(),
                                                    [](char* text) { OPENSSL_free(text); });
  const std::unique_ptr<CONF, decltype(&NCONF_free)> system(NCONF_new(nullptr), NCONF_free);
  const bool loaded = path && system && NCONF_load(system.get(), path.get(), nullptr) > 0;
  std::string text = loaded ? fmt::format(".include \"{}\"\n", path.get()) : "";
  std::string section = "default";
  for (const char* const key : {"openssl_conf", "ssl_conf", "system_default"}) {
    const char* const found = loaded ? NCONF_get_string(system.get(), section.c_str(), key) : nullptr;
    std::string next = found != nullptr ? found : fmt::format("edgelog_{}", key);
    text += fmt::format("[{}]\n{} = {}\n", section, key, next);
    section = std::move(next);
  }
  ERR_clear_error();
  return fmt::format("{}[{}]\nNumTickets = 0\n", text, section);
}

Status check_listener_files(const Listener& listener) {
  if (!listener.has_tls()) return Ok{};
  const std::string problem = io::check_tls_files(
      {true, listener.option("cafile"), listener.option("certfile"), listener.option("keyfile")}, io::TlsSide::server);
  if (!problem.empty()) return Error{Code::corrupt, problem};
  const std::string path = listener.option("crlfile");
  if (path.empty()) return Ok{};
  const std::unique_ptr<BIO, decltype(&BIO_vfree)> file(BIO_new_file(path.c_str(), "r"), BIO_vfree);
  const std::unique_ptr<X509_CRL, decltype(&X509_CRL_free)> list(
      file ? PEM_read_bio_X509_CRL(file.get(), nullptr, nullptr, nullptr) : nullptr, X509_CRL_free);
  ERR_clear_error();
  if (!list) return Error{Code::corrupt, path + ": expected a revocation list in PEM format"};
  return Ok{};
}

// Not Code::invalid, which systemd takes as final: the enrolment service may be about to rewrite the file.
Result<std::string> read_entries(const std::string& path, decltype(&checked_rules) check) {
  const auto text = TAKE(io::read_file(path));
  auto entries = check(text, path);
  if (!entries) return Error{Code::corrupt, entries.error().what};
  return entries;
}

// Those that the operator has added. Mosquitto reads them as they are.
Status check_other_files(const std::string& conf, const std::string& folder) {
  for (const std::string& path : option_values(conf, "acl_file"))
    if (path != folder + "/acl") TRY(read_entries(path, checked_rules));
  for (const char* option : {"password_file", "psk_file"})
    for (const std::string& path : option_values(conf, option)) TRY(io::read_file(path));
  for (const Listener& listener : listeners_of(conf)) TRY(check_listener_files(listener));
  return Ok{};
}

}  // namespace

RuntimeFiles::~RuntimeFiles() {
  std::error_code ignored;
  if (temporary_) std::filesystem::remove_all(runtime_, ignored);
}

Status RuntimeFiles::open() {
  if (runtime_.empty()) {
    std::error_code ignored;
    runtime_ = std::filesystem::temp_directory_path(ignored) / "edgelog-mqtt-XXXXXX";
    if (::mkdtemp(runtime_.data()) == nullptr) return io::system_error("create", runtime_);
    temporary_ = true;
  }
  const std::string path = runtime_ + "/openssl.cnf";
  TRY(io::replace_file(path, openssl_settings_without_tickets()));
  if (::setenv("OPENSSL_CONF", path.c_str(), 1) != 0) return io::system_error("set OPENSSL_CONF to", path);
  return Ok{};
}

Result<std::string> RuntimeFiles::usable_conf() const {
  auto conf = io::read_file(folder_ + "/mosquitto.conf");
  if (conf && !conf_.empty() && *conf == conf_) return conf;
  const Status checked = conf ? check_conf(*conf, folder_) : conf.error();
  if (checked) return conf;
  auto good = conf_.empty() ? io::read_file(fmt::format("{}/{}", folder_, good_conf_file)) : conf_;
  if (!good) return checked.error();
  LOG(error, "{}; Mosquitto gets the last good configuration", checked.error().what);
  return good;
}

Status RuntimeFiles::copy() {
  // The access list names the version and is published last, so the files that are read after it are no older.
  const auto rules = read_entries(folder_ + "/acl", checked_rules);
  const auto passwords = read_entries(folder_ + "/passwd", checked_passwords);
  const auto conf = usable_conf();
  for (const auto* each : {&conf, &rules, &passwords}) TRY(*each);
  TRY(check_other_files(*conf, folder_));
  TRY(io::replace_file(runtime_ + "/passwd", *passwords));
  TRY(io::replace_file(runtime_ + "/acl", *rules));
  TRY(io::replace_file(conf_path(), conf_for_copies(*conf, folder_, runtime_)));
  conf_ = *conf;
  return Ok{};
}

}  // namespace edgelog::enrol
