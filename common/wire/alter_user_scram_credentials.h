#pragma once
// AlterUserScramCredentials: sets and removes passwords. The client salts them (KIP-554).
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr Api alter_user_scram_credentials_api{
    .key = 51, .name = "AlterUserScramCredentials", .first = 0, .last = 0, .flexible = 0};

struct AlterUserScramCredentialsRequest {
  static constexpr const Api& api = alter_user_scram_credentials_api;
  struct Deletion {
    std::string name;
    std::int8_t mechanism = 0;  // 1: SCRAM-SHA-256, 2: SCRAM-SHA-512
    static void describe(auto& v, auto& m) {
      v.field(m.name);
      v.field(m.mechanism);
      v.tags();
    }
  };
  struct Upsertion {
    std::string name;
    std::int8_t mechanism = 0;
    std::int32_t iterations = 0;
    Bytes salt;
    Bytes salted_password;  // RFC 5802's Hi(password, salt, iterations)
    static void describe(auto& v, auto& m) {
      v.field(m.name);
      v.field(m.mechanism);
      v.field(m.iterations);
      v.field(m.salt);
      v.field(m.salted_password);
      v.tags();
    }
  };
  std::vector<Deletion> deletions;
  std::vector<Upsertion> upsertions;
  static void describe(auto& v, auto& m) {
    v.field(m.deletions);
    v.field(m.upsertions);
    v.tags();
  }
};

struct AlterUserScramCredentialsResponse {
  static constexpr const Api& api = alter_user_scram_credentials_api;
  struct Result {
    std::string user;
    ErrorCode error_code = ErrorCode::none;
    std::optional<std::string> error_message;
    static void describe(auto& v, auto& m) {
      v.field(m.user);
      v.field(m.error_code);
      v.field(m.error_message, always, nullable(always));
      v.tags();
    }
  };
  Millis throttle_time_ms;
  std::vector<Result> results;  // one for each user
  static void describe(auto& v, auto& m) {
    v.field(m.throttle_time_ms);
    v.field(m.results);
    v.tags();
  }
};

extern template bool decode(Bytes, Version, AlterUserScramCredentialsRequest&);
extern template void encode(const AlterUserScramCredentialsRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, AlterUserScramCredentialsResponse&);
extern template void encode(const AlterUserScramCredentialsResponse&, Version, Buffer&);

}  // namespace edgelog::wire
