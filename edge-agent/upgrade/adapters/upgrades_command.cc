#include "edge-agent/upgrade/adapters/upgrades_command.h"

#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

#include "common/config/flags.h"
#include "common/config/table.h"
#include "common/enrol/form.h"
#include "common/io/files.h"
#include "common/text/printable.h"
#include "common/text/strings.h"
#include "edge-agent/adapters/enrolment/enrolment.h"
#include "edge-agent/adapters/enrolment/service_control.h"
#include "edge-agent/upgrade/adapters/consent.h"
#include "edge-agent/upgrade/adapters/copies.h"
#include "edge-agent/upgrade/adapters/program.h"

namespace edgelog::upgrade {
namespace {

constexpr const char* upgrades_help =
    R"(edgelog-agent upgrades: lets `edgelog fleet upgrade` replace this site's agent with versions that one key has signed.
Whoever has that key's secret half and the servers' CA can then run code here, as the agent's user.
With `off`, the site keeps the version that it has. Without a word, it shows the state. docs/operate/fleet-upgrade.md has the rest.

Usage: edgelog-agent upgrades [on|off] [FLAGS]

Examples:
  sudo edgelog-agent upgrades on --key release.pub
  sudo edgelog-agent upgrades off
  sudo edgelog-agent upgrades

Flags:
  --key FILE     the public half of the release key, in PEM format; it replaces the one that the site has trusted
  --config FILE  the agent's file, beside which the consent is kept; default: /etc/edgelog/agent.toml
  --data DIR     the data folder, if the agent gets it by that flag
  --no-start     do not restart the service edgelog-agent

Exit codes: 0 done, 1 failed, 2 refused.
)";

struct SiteFiles {
  std::string consent, data;
  bool has_ca = false;
};

int upgrades_exit_code(const Status& status) { return agent::command_exit_code("upgrades", status); }

Result<SiteFiles> read_site(const std::string& config_file, const std::string& data) {
  const auto document = config::Document::from_file(config_file);
  if (!document) return Error{Code::invalid, document.error().what + "; use sudo, or --config FILE"};
  const config::Table root = document->root();
  SiteFiles site{consent_path(config_file), data.empty() ? root.text("data", "edgelog-agent-data") : data};
  site.has_ca = root.table("manage").has("ca_file") || root.table("uplink").has("ca_file") ||
                agent::enrolment_files(site.data).may_exist();
  return site;
}

Result<enrol::Key> read_public_key(const std::string& path) {
  const auto pem = io::read_file(path);
  if (!pem) return Error{Code::invalid, pem.error().what};
  if (pem->find("PRIVATE KEY") != std::string::npos)
    return Error{Code::invalid, path + " is a secret key, which belongs on no site; name its public half"};
  auto key = enrol::Key::from_public_pem(*pem);
  if (!key || !key->is_p256())
    return Error{Code::invalid, path + ": expected a public key on the curve P-256, in PEM format"};
  return std::move(*key);
}

Status check_site(const SiteFiles& site) {
  if (!site.has_ca)
    return Error{Code::invalid,
                 "this site has no CA with which to check orders: run `edgelog-agent enrol CODE`, or set "
                 "manage.ca_file to a copy of the servers' ca.pem"};
  struct stat found{};
  if (::stat(site.data.c_str(), &found) == 0 && (found.st_uid == 0 || found.st_gid == 0))
    return Error{Code::invalid, fmt::format("downloaded code never runs as root, but {} belongs to root or its group; "
                                            "give it to the agent's own user and group",
                                            site.data)};
  return Ok{};
}

// A file that others could write has no keys that count.
Status switch_on(const SiteFiles& site, const std::string& key_file) {
  auto former = read_consent(site.consent);
  Consent consent{true, former ? std::move(former->keys) : std::vector<enrol::Key>{}};
  if (key_file.empty() && consent.keys.empty())
    return Error{Code::invalid, "name the public half of your release key with --key FILE"};
  if (!key_file.empty()) {
    const auto key = TAKE(read_public_key(key_file));
    std::erase_if(consent.keys, [&](const enrol::Key& known) { return known.public_pem() == key.public_pem(); });
    consent.keys.insert(consent.keys.begin(), key);
  }
  TRY(check_site(site));
  return write_consent(site.consent, consent);
}

Status switch_off(const SiteFiles& site) {
  auto consent = read_consent(site.consent);
  if (!consent && consent.error().code == Code::not_found) return Ok{};
  TRY(consent);
  consent->on = false;
  return write_consent(site.consent, *consent);
}

Status show_consent(const SiteFiles& site) {
  const auto consent = read_consent(site.consent);
  if (!consent && consent.error().code != Code::not_found) return consent.error();
  if (consent && consent->on)
    fmt::print("This site takes upgrades that the key {} has signed.\n",
               text::hex(consent->keys.front().fingerprint()));
  else
    fmt::print("This site takes no upgrades.\n");
  return Ok{};
}

std::string_view phase_text(Phase phase) {
  if (phase == Phase::refused) return "was refused";
  if (phase == Phase::reverted) return "was reverted";
  return phase == Phase::postponed ? "is tried again later" : "is on trial";
}

// The agent's user has written what this reads, so root does not read it.
Status show_versions(const SiteFiles& site, const fleet::Version& installed) {
  const auto consent = read_consent(site.consent);
  TRY(io::become_owner_of(site.data));
  if (::access(site.data.c_str(), X_OK) != 0 && errno != ENOENT) return io::system_error("read", site.data);
  const auto keys = consent ? std::span(consent->keys) : std::span<const enrol::Key>();
  const State state = Copies(site.data, keys).state();
  if (is_newer(state.good, installed))
    fmt::print("It keeps the downloaded version {}; version {} is installed.\n", state.good.number, installed.number);
  else
    fmt::print("It keeps the installed version {}.\n", installed.number);
  if (is_newer(state.good, installed) && state.probation.hours_left > 0)
    fmt::print("If that keeps crashing in the next {} h, it returns to version {}.\n", state.probation.hours_left,
               state.probation.former.number);
  if (state.phase != Phase::none && state.phase != Phase::applied)
    fmt::print("Version {} {}{}{}.\n", state.version.number, phase_text(state.phase), state.reason.empty() ? "" : ": ",
               text::printable(state.reason));
  return Ok{};
}

}  // namespace

int run_upgrades_command(int argc, const char* const* argv, const char* compiled) {
  std::vector<std::string> words;
  const auto flags =
      config::parse_flags({{"key", "--key"}, {"data", "--data"}, {"no_start", "--no-start", true}}, argc, argv, &words);
  if (!flags) return upgrades_exit_code(flags.error());
  if (flags->help) return std::fputs(upgrades_help, stdout) < 0 ? 1 : 0;
  enrol::Form given;
  for (const auto& [name, value] : flags->values) given.add(name, value);
  const std::string word = words.empty() ? "" : words[0];
  if (words.size() > 1 || (!words.empty() && word != "on" && word != "off"))
    return upgrades_exit_code(Error{Code::invalid, "expected on or off"});
  if (word != "on" && !given.text("key").empty())
    return upgrades_exit_code(Error{Code::invalid, "--key needs the word on"});
  const std::string config_file = flags->config_file.empty() ? agent::installed_config : flags->config_file;
  const auto site = read_site(config_file, given.text("data"));
  if (!site) return upgrades_exit_code(site.error());
  Status done = word == "on" ? switch_on(*site, given.text("key")) : word == "off" ? switch_off(*site) : Ok{};
  if (done) done = show_consent(*site);
  if (!done || word.empty()) return upgrades_exit_code(done ? show_versions(*site, own_version(compiled)) : done);
  const bool restarts =
      config_file == agent::installed_config && given.text("no_start").empty() && agent::can_control_service();
  std::fflush(stdout);
  if (restarts && !agent::start_service()) return upgrades_exit_code(agent::service_failure());
  fmt::print("{}\n", restarts ? "Restarted the service edgelog-agent." : "Start or restart the agent to use that.");
  return 0;
}

}  // namespace edgelog::upgrade
