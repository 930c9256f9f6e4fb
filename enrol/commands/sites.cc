#include <fmt/format.h>

#include <algorithm>

#include "common/io/loop.h"
#include "common/json/writer.h"
#include "common/text/utf8.h"
#include "enrol/adapters/running_mosquitto.h"
#include "enrol/commands/commands.h"

namespace edgelog::enrol {
namespace {

Status check_site_setting(const std::string& site) {
  const bool printable = std::ranges::none_of(site, [](unsigned char c) { return c < ' ' || c == 0x7f; });
  if (site.size() <= 64 && printable && text::is_utf8(site)) return Ok{};
  return Error{Code::invalid, "--site: expected at most 64 bytes of UTF-8, without control characters"};
}

void print_codes(const Arguments& arguments, const std::vector<std::string>& codes, WallMillis expires) {
  if (arguments.has("code-only")) return fmt::print("{}\n", fmt::join(codes, "\n"));
  fmt::print(stderr, "Run this on the site. It works once, until {}:\n", minute_text(expires));
  for (std::size_t i = 0; i < codes.size(); ++i)
    fmt::print("sudo edgelog-agent enrol {}{}\n", codes[i], codes.size() > 1 ? "  # " + arguments.words[i] : "");
}

struct SiteState {
  std::string_view name;
  std::optional<WallMillis> since;
  std::string_view ca = {};  // Empty until the CA has been replaced.
};

SiteState state_of(const Site& site, WallMillis now) {
  const Credential *current = site.current(), *pending = site.pending();
  if (current != nullptr)
    return current->imported ? SiteState{"imported", std::nullopt} : SiteState{"enrolled", current->used};
  if (pending != nullptr)
    return now < pending->expires ? SiteState{"invited", pending->since} : SiteState{"expired", pending->expires};
  return {"revoked", site.revoked.value_or(now)};
}

std::string_view progress_to(const std::string& ca, const Site& site) {
  const Credential* const current = site.current();
  if (current == nullptr || ca.empty()) return "";
  if (current->trusts.empty()) return "unknown";
  return current->trusts == ca ? "moved" : "waiting";
}

std::string state_text(const SiteState& state) {
  if (!state.ca.empty())
    return fmt::format("{:<9} {:<20}  {}", state.name, state.since ? minute_text(*state.since) : "", state.ca);
  return state.since ? fmt::format("{:<9} {}", state.name, minute_text(*state.since)) : std::string(state.name);
}

std::string state_json(const std::string& agent, const SiteState& state) {
  return fmt::format(R"({{"agent":{},"state":"{}","since_ms":{}{}}})", json::quoted(agent), state.name,
                     state.since ? std::to_string(state.since->value()) : "null",
                     state.ca.empty() ? "" : fmt::format(R"(,"ca":"{}")", state.ca));
}

}  // namespace

Status invite_command(const Arguments& arguments) {
  const auto valid = TAKE(arguments.duration("valid"));
  TRY(check_site_setting(arguments.text("site")));
  if (std::set(arguments.words.begin(), arguments.words.end()).size() != arguments.words.size())
    return Error{Code::invalid, "expected each name once"};
  const auto now = TAKE(trusted_now());
  const auto opened = TAKE(arguments.open_home());
  ServerFolder& home = *opened;
  std::vector<std::string> codes;
  const Status done = home.locked([&](const Register& known) -> Status {
    std::vector<Fact> facts;
    for (const std::string& name : arguments.words) {
      const auto invitation = Invitation::make(Guest::site, home.service_at(home.address()));
      auto fact = TAKE(known.invite(
          {name, serial_of(invitation.secret), arguments.text("site"), home.address(), valid, arguments.has("replace")},
          now));
      facts.push_back(std::move(fact));
      codes.push_back(invitation.code());
    }
    return home.append(facts);
  });
  TRY(done);
  print_codes(arguments, codes, now + valid);
  return Ok{};
}

Status revoke_command(const Arguments& arguments) {
  const std::string& name = arguments.words[0];
  TRY(check_site_name(name));
  const auto opened = TAKE(arguments.open_home());
  ServerFolder& home = *opened;
  Fact fact;
  const Status done = home.locked([&](const Register& known) -> Status {
    if (!known.sites().contains(name) && !arguments.has("force"))
      return Error{Code::invalid, fmt::format("this server knows no site {}; `edgelog-enrol list` shows all. If a "
                                              "server that is down invited it, add --force",
                                              name)};
    Fact revocation = known.revoke(name, io::wall_now());
    TRY(home.append({revocation}));
    fact = std::move(revocation);
    return home.publish(known);
  });
  if (fact.empty()) return done;
  const Status applied = done ? confirm_access(home.mosquitto_folder(), seconds(15), name) : done;
  if (applied) fmt::print("Revoked {} on {}\n", name, home.address());
  const Status told = tell_servers(home, {fact}, "accepts " + name);
  if (applied) return told;
  return Error{Code::io, fmt::format("{} may still get in at {}: {}. The revocation is recorded; when that is mended, "
                                     "run this command again to confirm it{}",
                                     name, home.address(), applied.error().what, told ? "" : ". " + told.error().what)};
}

Status list_command(const Arguments& arguments) {
  const auto home = TAKE(arguments.open_home());
  const std::string new_ca = home->authority().former_keys().empty() ? "" : home->authority().id();
  std::string table;  // printed without the lock: a pager may wait
  TRY(home->locked([&](const Register& known) {
    std::size_t width = 4;
    for (const auto& [name, site] : known.sites()) width = std::max(width, name.size());
    const bool as_json = arguments.has("json");
    if (!as_json)
      table = fmt::format("{:<{}}  {:<9} {}\n", "SITE", width, "STATE",
                          new_ca.empty() ? "SINCE" : "SINCE                 CA");
    for (const auto& [name, site] : known.sites()) {
      SiteState state = state_of(site, io::wall_now());
      state.ca = progress_to(new_ca, site);
      table += (as_json ? state_json(name, state) : fmt::format("{:<{}}  {}", name, width, state_text(state))) + "\n";
    }
    return Ok{};
  }));
  fmt::print("{}", table);
  return Ok{};
}

}  // namespace edgelog::enrol
