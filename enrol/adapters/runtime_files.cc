#include "enrol/adapters/runtime_files.h"

#include <fmt/format.h>
#include <openssl/conf.h>
#include <openssl/crypto.h>
#include <openssl/err.h>

#include <cstdlib>
#include <memory>

#include "common/enrol/files.h"
#include "enrol/core/mosquitto_text.h"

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

}  // namespace

Status RuntimeFiles::copy() const {
  if (runtime_.empty()) return Ok{};
  for (const char* const name : {"/acl", "/passwd"}) {
    const auto text = read_file(folder_ + name);
    TRY(text);
    TRY(replace_file(runtime_ + name, *text));
  }
  const auto original = read_file(folder_ + "/mosquitto.conf");
  TRY(original);
  return replace_file(conf(), conf_for_copies(*original, folder_, runtime_));
}

Status RuntimeFiles::disable_tickets() const {
  if (runtime_.empty()) return Ok{};
  const std::string path = runtime_ + "/openssl.cnf";
  TRY(replace_file(path, openssl_settings_without_tickets()));
  if (::setenv("OPENSSL_CONF", path.c_str(), 1) != 0) return system_error("set OPENSSL_CONF to", path);
  return Ok{};
}

}  // namespace edgelog::enrol
