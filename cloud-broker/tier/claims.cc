#include "cloud-broker/tier/claims.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::broker::tier {
namespace {

constexpr std::string_view claim_infix = "backups/0-claim-";
constexpr Duration claim_duration_max = claim_duration(claim_interval_max);

}  // namespace

std::string claim_key(const Claim& claim) {
  return fmt::format("{}/{}{:014}-{}-{}", claim.generation, claim_infix, std::max<std::int64_t>(0, claim.until.value()),
                     claim.holder, claim.writes_to);
}

std::optional<Claim> parse_claim(std::string_view key) {
  const std::string_view generation = text::take_until(key, '/');
  if (!key.starts_with(claim_infix)) return std::nullopt;
  key.remove_prefix(claim_infix.size());
  const auto until = text::to_number<std::int64_t>(text::take_until(key, '-'));
  const std::string_view holder = text::take_until(key, '-');
  if (!until || holder.empty() || key.empty() || key.find('/') != std::string_view::npos) return std::nullopt;
  return Claim{std::string(generation), WallMillis{*until}, std::string(holder), std::string(key)};
}

WallMillis claimed_until(std::span<const Claim> claims, WallMillis wall) {
  WallMillis until{0};
  for (const Claim& claim : claims)
    if (claim.until > wall && claim.until <= wall + claim_duration_max + claim_duration_max)
      until = std::max(until, claim.until);
  return until;
}

void OtherClaims::observe(std::span<const Claim> others, Instant asked, WallMillis wall) {
  observed_ = asked;
  for (const Claim& claim : others) {
    const auto [found, is_new] = holders_.try_emplace(claim.holder, Holder{claim, asked, asked, wall});
    Holder& holder = found->second;
    if (!is_new && claim.until <= holder.latest.until) continue;
    if (!is_new && claim.until > holder.first_seen_wall + controller_overlap_max + duration_) ++holder.renewals;
    holder.latest = claim;
    // Its holder may have a longer interval than this cluster.
    const std::int64_t left_ms = std::min(claim.until.value() - wall.value(), to_millis(claim_duration_max));
    holder.silent_at = asked + milliseconds(std::max(left_ms, to_millis(duration_)));
  }
  std::erase_if(holders_, [&](const auto& each) {
    return each.second.silent_at <= asked && std::ranges::count(others, each.first, &Claim::holder) == 0;
  });
}

bool OtherClaims::is_sole_owner(Instant now) const {
  return observed_ && now - *observed_ < duration_ &&
         std::ranges::all_of(holders_, [this](const auto& each) { return each.second.silent_at <= *observed_; });
}

std::set<std::string> OtherClaims::rivals() const {
  std::set<std::string> generations;
  for (const auto& [name, holder] : holders_) {
    // The renewals of a holder whose clock is behind do not count, but it does not fall silent either.
    const bool persists =
        *observed_ - holder.first_seen > std::max(claim_duration_max, Duration{3 * duration_.value()});
    if (holder.silent_at > *observed_ && (holder.renewals >= 2 || persists))
      generations.insert(holder.latest.writes_to);
  }
  return generations;
}

bool OtherClaims::has_lapsed(const Claim& claim) const {
  const auto found = holders_.find(claim.holder);
  return found != holders_.end() && found->second.silent_at <= *observed_;
}

}  // namespace edgelog::broker::tier
