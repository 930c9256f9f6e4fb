// edgelog quota.
#include <fmt/core.h>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "common/config/quantity.h"
#include "ops/kafka/quotas.h"

namespace edgelog::ops::cli {
namespace {

std::string party_text(const QuotaParty& party) {
  const auto part = [](const std::string& type, const std::string& name) {
    return name.empty() ? name : name == "*" ? "each " + type : type + " " + name;
  };
  return part("user", party.user) + (party.user.empty() || party.client.empty() ? "" : " with ") +
         part("client", party.client);
}

std::string byte_rate_text(std::int64_t rate) {
  return rate == QuotaRates::unlimited ? "unlimited" : rate == unknown ? "-" : size_text(rate) + "/s";
}

Result<QuotaParty> named_party(const Call& call) {
  if (!call.has("user") && !call.has("client")) return Error{Code::invalid, "expected --user, --client or both"};
  for (const char* const flag : {"user", "client"}) {
    const std::string name = call.text(flag, "*");
    if (name.empty() || name.starts_with("User:") || (name != "*" && name.ends_with('*')))
      return Error{Code::invalid, fmt::format("--{}: expected a whole name without \"User:\", or '*' for each that has "
                                              "no quota of its own",
                                              flag)};
  }
  return QuotaParty{call.text("user"), call.text("client")};
}

// Leaves `rate` as it is if the flag is absent.
Status read_byte_rate(const Call& call, const std::string& flag, std::int64_t& rate) {
  if (!call.has(flag)) return Ok{};
  const std::string text = call.text(flag);
  const auto bytes = text == "unlimited"
                         ? config::ByteSize{QuotaRates::unlimited}
                         : config::parse_bytes(text.substr(0, text.size() - (text.ends_with("/s") ? 2 : 0)));
  if (!bytes || bytes->value() < 1)
    return Error{Code::invalid, fmt::format("--{}: expected bytes a second, such as 500KiB or 10MiB, or unlimited, got "
                                            "\"{}\"",
                                            flag, text)};
  rate = bytes->value();
  return Ok{};
}

Status print_quota_json(const QuotaParty& party, const QuotaRates& rates) {
  return print_json([&](Document& out) {
    out.put("user", party.user);
    out.put("client", party.client);
    out.put("producer_byte_rate", rates.write);
    out.put("consumer_byte_rate", rates.read);
  });
}

}  // namespace

Status quota_list(Call& call) {
  TRY(call.connect());
  const auto all = TAKE(read_quotas(call.cluster()));
  std::vector<Cells> table{{"USER", "CLIENT", "WRITE", "READ"}};
  for (const auto& [party, rates] : all) {
    if (call.has("json")) TRY(print_quota_json(party, rates));
    table.push_back({party.user.empty() ? "-" : party.user, party.client.empty() ? "-" : party.client,
                     byte_rate_text(rates.write), byte_rate_text(rates.read)});
  }
  if (!call.has("json")) print_table(std::move(table));
  return Ok{};
}

Status quota_set(Call& call) {
  const auto party = TAKE(named_party(call));
  QuotaRates change;
  TRY(read_byte_rate(call, "write", change.write));
  TRY(read_byte_rate(call, "read", change.read));
  if (change == QuotaRates{}) return Error{Code::invalid, "expected --write, --read or both"};
  TRY(call.connect());
  TRY(change_quota(call.cluster(), party, change));
  std::vector<std::string> said;
  if (change.write != unknown) said.push_back("write " + byte_rate_text(change.write));
  if (change.read != unknown) said.push_back("read " + byte_rate_text(change.read));
  return call.done(fmt::format("Set the quota of {} on each broker: {}", party_text(party), joined(said)));
}

Status quota_remove(Call& call) {
  const auto party = TAKE(named_party(call));
  TRY(call.connect());
  auto all = TAKE(read_quotas(call.cluster()));
  const QuotaRates& now = all[party];
  QuotaRates change;
  if (now.write != unknown && (call.has("write-only") || !call.has("read-only"))) change.write = 0;
  if (now.read != unknown && (call.has("read-only") || !call.has("write-only"))) change.read = 0;
  if (change == QuotaRates{})
    return Error{Code::not_found,
                 fmt::format("{} has no such quota; `edgelog quota list` shows all", party_text(party))};
  TRY(change_quota(call.cluster(), party, change));
  return call.done("Removed the quota of " + party_text(party));
}

}  // namespace edgelog::ops::cli
