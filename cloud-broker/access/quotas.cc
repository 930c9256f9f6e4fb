#include "cloud-broker/access/quotas.h"

#include <fmt/format.h>

#include "cloud-broker/access/acl.h"
#include "common/wire/alter_client_quotas.h"

namespace edgelog::broker::access {

namespace {

// A longer name is no quota's, so its first bytes are enough to tell that.
QuotaName quota_name(QuotaName::Kind kind, std::string_view name) {
  return {kind, std::string(kind == QuotaName::Kind::named ? name.substr(0, name_bytes_max + 1) : "")};
}

std::string quota_name_text(const QuotaName& name, std::string_view type) {
  if (name.kind == QuotaName::Kind::absent) return "";
  if (name.kind == QuotaName::Kind::fallback) return fmt::format("the default {}", type);
  return fmt::format("{} {}", type, in_quotes(name.name));
}

}  // namespace

std::string_view key_of(Traffic traffic) {
  return traffic == Traffic::produce ? wire::producer_quota_key : wire::consumer_quota_key;
}

std::string to_text(const QuotaEntity& entity) {
  const std::string user = quota_name_text(entity.user, "user"), client = quota_name_text(entity.client, "client id");
  return user.empty() || client.empty() ? user + client : user + " with " + client;
}

void Quotas::apply(const QuotaRecord& record) {
  Rates& rates = all_[record.entity];
  if (record.bytes_per_second)
    rates[record.traffic] = *record.bytes_per_second;
  else
    rates.erase(record.traffic);
  if (rates.empty()) all_.erase(record.entity);
}

std::optional<Quotas::Match> Quotas::find(Traffic traffic, std::string_view user, std::string_view client,
                                          bool named_only) const {
  using enum QuotaName::Kind;
  for (const auto user_kind : {named, fallback, absent}) {
    for (const auto client_kind : {named, fallback, absent}) {
      if (named_only && (user_kind == fallback || client_kind == fallback)) continue;
      const auto rates = all_.find({quota_name(user_kind, user), quota_name(client_kind, client)});
      if (rates == all_.end() || !rates->second.contains(traffic)) continue;
      return Match{{quota_name(user_kind == absent ? absent : named, user),
                    quota_name(client_kind == absent ? absent : named, client)},
                   rates->second.at(traffic)};
    }
  }
  return std::nullopt;
}

}  // namespace edgelog::broker::access
