#include "cloud-broker/access/rights.h"

#include <gtest/gtest.h>

#include "tests/support/hex.h"

namespace edgelog::broker::access {
namespace {

using wire::ErrorCode;
using Alter = wire::AlterUserScramCredentialsRequest;

const std::string key_of_32(32, 'k');

wire::AclBinding binding(std::string topic) { return {2, std::move(topic), 3, "User:a", "*", 3, 3}; }
Alter::Upsertion password(std::string user) {
  return {std::move(user), 1, 4096, as_bytes("salt"), as_bytes(key_of_32)};
}

template <class Response>
Response commit(Rights& rights, const Decision<Response>& decision) {
  for (const Record& record : decision.records) rights.apply(record);
  return decision.response;
}

TEST(Rights, InvalidAclsAreRefusedAndTheOthersStored) {
  Rights rights;
  wire::CreateAclsRequest request{std::vector(9, binding("t"))};
  request.creations[1].resource_type = 1;
  request.creations[2].resource_type = 4;  // a cluster of another name
  request.creations[3].pattern_type = 2;
  request.creations[4].operation = 99;
  request.creations[5].permission_type = 1;
  request.creations[6].principal = "a";
  request.creations[7].resource_name = "";
  request.creations[8].resource_name.resize(name_bytes_max + 1, 't');
  const auto results = commit(rights, rights.decide(request, 0)).results;
  for (std::size_t i = 0; i < 9; ++i)
    EXPECT_EQ(results.at(i).error_code, i == 0 ? ErrorCode::none : ErrorCode::invalid_request) << i;
  EXPECT_EQ(rights.acls().size(), 1U);
}

TEST(Rights, LimitsCountWhatIsNotCommittedYetButNotWhatExists) {
  Rights rights({.users_max = 1, .acls_max = 2});
  commit(rights, rights.decide(wire::CreateAclsRequest{{binding("a")}}, 0));
  const auto decision = rights.decide(wire::CreateAclsRequest{{binding("a"), binding("b")}}, 1);
  EXPECT_EQ(decision.records.size(), 1U);  // A4
  EXPECT_EQ(decision.response.results.at(1).error_code, ErrorCode::policy_violation);
  EXPECT_EQ(commit(rights, rights.decide(Alter{{}, {password("a"), password("b")}}, 0)).results.at(1).error_code,
            ErrorCode::policy_violation);
  EXPECT_EQ(rights.decide(Alter{{}, {password("a")}}, 0).records.size(), 1U);
}

TEST(Rights, EachFilterListsItsMatchesAndEachIsRemovedOnce) {
  Rights rights;
  commit(rights, rights.decide(wire::CreateAclsRequest{{binding("a"), binding("b")}}, 0));
  const wire::AclFilter first{2, "a", 3, {}, {}, 1, 1}, unknown{0, {}, 1, {}, {}, 1, 1};
  const auto decision = rights.decide(wire::DeleteAclsRequest{{first, first, unknown}});
  EXPECT_EQ(decision.records.size(), 1U);
  const auto results = commit(rights, decision).filter_results;
  EXPECT_EQ(results.at(1).matching_acls.at(0).acl.resource_name, "a");
  EXPECT_EQ(results.at(2).error_code, ErrorCode::invalid_request);
  EXPECT_EQ(rights.acls().size(), 1U);
}

TEST(Rights, AllChangesOfAUserAreMadeOrNone) {
  Rights rights;
  const auto outcome = [&](const Alter& request) {
    return commit(rights, rights.decide(request, 0)).results.at(0).error_code;
  };
  for (const char* reserved : {"admin", "ANONYMOUS", "*", ""})
    EXPECT_EQ(outcome({{}, {password(reserved)}}), ErrorCode::unacceptable_credential);
  Alter::Upsertion weak = password("a"), short_key = weak, unknown = weak;
  weak.iterations = 4095;
  short_key.mechanism = 2;
  unknown.mechanism = 3;
  EXPECT_EQ(outcome({{}, {weak}}), ErrorCode::unacceptable_credential);
  EXPECT_EQ(outcome({{}, {password("a"), short_key}}), ErrorCode::unacceptable_credential);
  EXPECT_EQ(outcome({{}, {unknown}}), ErrorCode::unsupported_sasl_mechanism);
  EXPECT_EQ(outcome({{}, {password("a"), password("a")}}), ErrorCode::duplicate_resource);
  EXPECT_EQ(outcome({{{"a", 2}}, {password("a")}}), ErrorCode::resource_not_found);
  EXPECT_TRUE(rights.users().empty());
  EXPECT_EQ(outcome({{}, {password("a")}}), ErrorCode::none);
  EXPECT_NE(rights.find("a", sasl::Scram::sha256)->stored_key, key_of_32);
  EXPECT_EQ(outcome({{{"a", 1}}, {}}), ErrorCode::none);
  EXPECT_TRUE(rights.users().empty());
}

void expect_stored_as(const Record& record, std::string_view key, std::optional<std::string> value) {
  const EncodedRecord encoded = encode(record);
  EXPECT_EQ(encoded.key, testing::from_hex(key));
  EXPECT_EQ(encoded.value, value ? std::optional(testing::from_hex(*value)) : std::nullopt);
  EXPECT_EQ(decode(encoded.key, encoded.value ? std::optional<Bytes>(*encoded.value) : std::nullopt), record);
}

TEST(AccessRecords, KeepTheirBytes) {
  const char* const acl_key = "01 05 02 0001 74 03 0006 557365723a61 0001 2a 03 03";
  expect_stored_as(AclRecord{from_wire(binding("t")), true}, acl_key, "01");
  expect_stored_as(AclRecord{from_wire(binding("t")), false}, acl_key, std::nullopt);
  const sasl::Verifier verifier{"s", 4096, std::string(32, '\x11'), std::string(32, '\x22')};
  expect_stored_as(CredentialRecord{"a", sasl::Scram::sha256, verifier}, "01 04 0001 61 01",
                   "01 0001 73 00001000 0020" + std::string(64, '1') + "0020" + std::string(64, '2'));
  expect_stored_as(CredentialRecord{"a", sasl::Scram::sha512, std::nullopt}, "01 04 0001 61 02", std::nullopt);
}

TEST(AccessRecords, OfALaterVersionAreNotUnderstood) {
  using testing::from_hex;
  EXPECT_FALSE(decode(from_hex("02 04 0001 61 01"), std::nullopt));
  EXPECT_FALSE(decode(from_hex("01 04 0001 61 03"), std::nullopt));
  EXPECT_FALSE(decode(from_hex("01 05 02 0001 74 03 0006 557365723a61 0001 2a 03 03"), from_hex("02")));
  EXPECT_FALSE(decode(from_hex("01 05 02 0001 74 05 0006 557365723a61 0001 2a 03 03"), from_hex("01")));
}

}  // namespace
}  // namespace edgelog::broker::access
