#pragma once
// DescribeUserScramCredentials: which users have a password, by mechanism (KIP-554).
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr Api describe_user_scram_credentials_api{
    .key = 50, .name = "DescribeUserScramCredentials", .first = 0, .last = 0, .flexible = 0};

struct DescribeUserScramCredentialsRequest {
  static constexpr const Api& api = describe_user_scram_credentials_api;
  struct User {
    std::string name;
    static void describe(auto& v, auto& m) {
      v.field(m.name);
      v.tags();
    }
  };
  std::optional<std::vector<User>> users;  // null or empty: all
  static void describe(auto& v, auto& m) {
    v.field(m.users, always, nullable(always));
    v.tags();
  }
};

struct DescribeUserScramCredentialsResponse {
  static constexpr const Api& api = describe_user_scram_credentials_api;
  struct Result {
    struct Credential {
      std::int8_t mechanism = 0;  // 1: SCRAM-SHA-256, 2: SCRAM-SHA-512
      std::int32_t iterations = 0;
      static void describe(auto& v, auto& m) {
        v.field(m.mechanism);
        v.field(m.iterations);
        v.tags();
      }
    };
    std::string user;
    ErrorCode error_code = ErrorCode::none;
    std::optional<std::string> error_message;
    std::vector<Credential> credential_infos;
    static void describe(auto& v, auto& m) {
      v.field(m.user);
      v.field(m.error_code);
      v.field(m.error_message, always, nullable(always));
      v.field(m.credential_infos);
      v.tags();
    }
  };
  Millis throttle_time_ms;
  ErrorCode error_code = ErrorCode::none;
  std::optional<std::string> error_message;
  std::vector<Result> results;
  static void describe(auto& v, auto& m) {
    v.field(m.throttle_time_ms);
    v.field(m.error_code);
    v.field(m.error_message, always, nullable(always));
    v.field(m.results);
    v.tags();
  }
};

extern template bool decode(Bytes, Version, DescribeUserScramCredentialsRequest&);
extern template void encode(const DescribeUserScramCredentialsRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, DescribeUserScramCredentialsResponse&);
extern template void encode(const DescribeUserScramCredentialsResponse&, Version, Buffer&);

}  // namespace edgelog::wire
