#include "cloud-broker/access/records.h"

#include <fmt/format.h>

namespace edgelog::broker::access {

namespace {

constexpr std::uint8_t record_version = 1, credential_kind = 4, acl_kind = 5, quota_kind = 9, erasure_kind = 20;

struct CredentialKey {
  static constexpr wire::Api api{0, "CredentialKey", 1, 1};
  std::uint8_t version = record_version, kind = credential_kind;
  std::string user;
  std::int8_t mechanism = 0;
  static void describe(auto& v, auto& m) {
    v.field(m.version);
    v.field(m.kind);
    v.field(m.user);
    v.field(m.mechanism);
  }
};

struct CredentialValue {
  static constexpr wire::Api api{0, "CredentialValue", 1, 1};
  std::uint8_t version = record_version;
  sasl::Verifier verifier;
  static void describe(auto& v, auto& m) {
    v.field(m.version);
    v.field(m.verifier.salt);
    v.field(m.verifier.iterations);
    v.field(m.verifier.stored_key);
    v.field(m.verifier.server_key);
  }
};

struct AclKey {
  static constexpr wire::Api api{0, "AclKey", 1, 1};
  std::uint8_t version = record_version, kind = acl_kind;
  wire::AclBinding binding;
  static void describe(auto& v, auto& m) {
    v.field(m.version);
    v.field(m.kind);
    v.field(m.binding);
  }
};

struct QuotaKey {
  static constexpr wire::Api api{0, "QuotaKey", 1, 1};
  std::uint8_t version = record_version, kind = quota_kind;
  QuotaEntity entity;
  Traffic traffic{};
  static void describe(auto& v, auto& m) {
    v.field(m.version);
    v.field(m.kind);
    v.field(m.entity.user.kind);
    v.field(m.entity.user.name);
    v.field(m.entity.client.kind);
    v.field(m.entity.client.name);
    v.field(m.traffic);
  }
};

struct QuotaValue {
  static constexpr wire::Api api{0, "QuotaValue", 1, 1};
  std::uint8_t version = record_version;
  std::int64_t bytes_per_second = 0;
  static void describe(auto& v, auto& m) {
    v.field(m.version);
    v.field(m.bytes_per_second);
  }
};

struct ErasureKey {
  static constexpr wire::Api api{0, "ErasureKey", 1, 1};
  std::uint8_t version = record_version, kind = erasure_kind;
  std::string entry;
  static void describe(auto& v, auto& m) {
    v.field(m.version);
    v.field(m.kind);
    v.field(m.entry);
  }
};

template <class Message>
Buffer encoded(const Message& message) {
  Buffer out;
  wire::encode(message, record_version, out);
  return out;
}

template <class Message>
bool decoded(Bytes bytes, Message& message) {
  return wire::decode(bytes, record_version, message) && message.version == record_version;
}

std::optional<Record> decode_credential(Bytes key, std::optional<Bytes> value) {
  CredentialKey name;
  const auto scram = decoded(key, name) ? sasl::scram_numbered(name.mechanism) : std::nullopt;
  if (!scram) return std::nullopt;
  if (!value) return CredentialRecord{name.user, *scram, std::nullopt};
  CredentialValue stored;
  const sasl::Verifier& verifier = stored.verifier;
  if (!decoded(*value, stored) || verifier.iterations < 1 || verifier.stored_key.size() != sasl::key_bytes(*scram))
    return std::nullopt;
  return CredentialRecord{name.user, *scram, verifier};
}

std::optional<Record> decode_acl(Bytes key, std::optional<Bytes> value) {
  AclKey stored;
  if (!decoded(key, stored) || refuse_acl(from_wire(stored.binding))) return std::nullopt;
  if (value && (value->size() != 1 || value->front() != std::byte{record_version})) return std::nullopt;
  return AclRecord{from_wire(stored.binding), value.has_value()};
}

std::optional<Record> decode_quota(Bytes key, std::optional<Bytes> value) {
  QuotaKey name;
  if (!decoded(key, name) || name.traffic > Traffic::fetch ||
      std::max(name.entity.user.kind, name.entity.client.kind) > QuotaName::Kind::named)
    return std::nullopt;
  if (!value) return QuotaRecord{name.entity, name.traffic, std::nullopt};
  QuotaValue stored;
  if (!decoded(*value, stored) || stored.bytes_per_second < 1) return std::nullopt;
  return QuotaRecord{name.entity, name.traffic, stored.bytes_per_second};
}

}  // namespace

EncodedRecord encode(const Record& record) {
  if (const auto* const erasure = std::get_if<ErasureRecord>(&record))
    return {encoded(ErasureKey{.entry = erasure->entry}), Buffer(1, std::byte{record_version})};
  if (const auto* const quota = std::get_if<QuotaRecord>(&record)) {
    const auto& rate = quota->bytes_per_second;
    return {encoded(QuotaKey{.entity = quota->entity, .traffic = quota->traffic}),
            rate ? std::optional(encoded(QuotaValue{.bytes_per_second = *rate})) : std::nullopt};
  }
  if (const auto* const rule = std::get_if<AclRecord>(&record)) {
    return {encoded(AclKey{.binding = to_wire(rule->acl)}),
            rule->exists ? std::optional(Buffer(1, std::byte{record_version})) : std::nullopt};
  }
  const auto& [user, scram, verifier] = std::get<CredentialRecord>(record);
  return {encoded(CredentialKey{.user = user, .mechanism = static_cast<std::int8_t>(scram)}),
          verifier ? std::optional(encoded(CredentialValue{.verifier = *verifier})) : std::nullopt};
}

bool is_record(Bytes key) {
  return key.size() >= 2 && (key[1] == std::byte{credential_kind} || key[1] == std::byte{acl_kind} ||
                             key[1] == std::byte{quota_kind} || key[1] == std::byte{erasure_kind});
}

std::optional<Record> decode(Bytes key, std::optional<Bytes> value) {
  if (!is_record(key)) return std::nullopt;
  if (ErasureKey stored; key[1] == std::byte{erasure_kind})
    return decoded(key, stored) ? std::optional<Record>(ErasureRecord{stored.entry}) : std::nullopt;
  if (key[1] == std::byte{quota_kind}) return decode_quota(key, value);
  return key[1] == std::byte{acl_kind} ? decode_acl(key, value) : decode_credential(key, value);
}

std::string to_text(const Record& record) {
  if (const auto* const erasure = std::get_if<ErasureRecord>(&record))
    return "changes the audit trail: " + erasure->entry;
  if (const auto* const quota = std::get_if<QuotaRecord>(&record)) {
    const std::string which = fmt::format("the {} of {}", key_of(quota->traffic), to_text(quota->entity));
    return quota->bytes_per_second ? fmt::format("sets {} to {}", which, *quota->bytes_per_second) : "removes " + which;
  }
  if (const auto* const rule = std::get_if<AclRecord>(&record))
    return fmt::format("{} ACL: {}", rule->exists ? "adds" : "removes", to_text(rule->acl));
  const auto& [user, scram, verifier] = std::get<CredentialRecord>(record);
  return fmt::format("{} the {} password of user {}", verifier ? "sets" : "removes", sasl::name_of(scram),
                     in_quotes(user));
}

}  // namespace edgelog::broker::access
