// Signatures, credentials, settings and replies.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/bucket/s3_replies.h"

namespace edgelog::bucket {
namespace {

// The keys, the time and the signatures are those of the examples in Amazon's S3 reference.
const Credentials example_keys{"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"};
constexpr WallMillis example_time{1'369'353'600'000};

Request signed_example(std::string target, Pairs headers) {
  Request request{"GET", std::move(target), std::move(headers)};
  request.headers.emplace_back("Host", "examplebucket.s3.amazonaws.com");
  sign(request, sha256_hex(""), example_keys, "us-east-1", example_time);
  return request;
}

TEST(Signature, EqualsThePublishedExamples) {
  EXPECT_THAT(signed_example("/test.txt", {{"Range", "bytes=0-9"}}).headers.back().second,
              testing::EndsWith("f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"));
  EXPECT_THAT(signed_example("/?prefix=J&max-keys=2", {}).headers.back().second,
              testing::EndsWith("34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
}

TEST(Signature, HoldsOnlyForItsRequestKeyAndTime) {
  const Request request = signed_example("/a%3Db+c?x=1", {{"Range", "bytes=0-9"}});
  EXPECT_EQ(claimed_access_key(request), example_keys.access_key);
  EXPECT_TRUE(verify(request, example_keys, example_time + seconds(900)));
  EXPECT_TRUE(verify(request, example_keys, example_time + seconds(901)).failed_with(Kind::clock_skew));
  EXPECT_TRUE(verify(request, {example_keys.access_key, "other"}, example_time).failed_with(Kind::wrong_keys));
  std::vector<Request> changed(5, request);
  changed[0].method = "PUT";
  changed[1].target = "/a%3Db+d?x=1";
  changed[2].target += "&y";
  changed[3].headers[0].second = "bytes=0-10";
  changed[4].headers.pop_back();
  for (const Request& other : changed)
    EXPECT_TRUE(verify(other, example_keys, example_time).failed_with(Kind::wrong_keys));
}

TEST(CredentialsFile, IsReadAsPeopleSaveIt) {
  for (const char* text :
       {"[other]\naws_access_key_id=X\naws_secret_access_key=Y\n[default]\naws_access_key_id = A\n"
        "aws_secret_access_key = s/+= # rotated\n",
        "\xef\xbb\xbf[history]\r\n# aws_access_key_id = old\r\naws_access_key_id=A \r\naws_secret_access_key=s/+=",
        "export AWS_ACCESS_KEY_ID=\"A\"\nexport AWS_SECRET_ACCESS_KEY='s/+='\n",
        "\xef\xbb\xbf"
        "Access key ID,Secret access key\r\nA,s/+=\r\n"}) {
    const auto keys = parse_credentials(text);
    ASSERT_TRUE(keys) << text;
    EXPECT_EQ(keys->access_key + " " + keys->secret_key, "A s/+=");
  }
  EXPECT_THAT(parse_credentials("aws_secret_access_key = hush").error().what, testing::Not(testing::HasSubstr("hush")));
}

TEST(BucketSettings, NameTheKeyThatIsWrong) {
  const auto complaint = [](const Settings& settings) { return open(settings).error().what; };
  EXPECT_THAT(complaint({"gs://acme"}), testing::StartsWith("url:"));
  EXPECT_THAT(complaint({"s3://"}), testing::StartsWith("url:"));
  EXPECT_THAT(complaint({"acme/log", "http://127.0.0.1:1"}), testing::StartsWith("url:"));
  EXPECT_THAT(complaint({"s3://acme", "127.0.0.1:1"}), testing::StartsWith("endpoint:"));
  EXPECT_THAT(complaint({"s3://acme", "http://127.0.0.1:1/acme"}), testing::StartsWith("endpoint:"));
  EXPECT_THAT(complaint({"s3://acme", "http://127.0.0.1:1/"}), testing::StartsWith("credentials_file:"));
  EXPECT_EQ((*open({"file:///mnt/./history/"}))->url(), "/mnt/history");
}

TEST(S3Replies, AreSortedByWhatTheCallerMustDo) {
  const auto failure = [](std::string_view call, int status, const std::string& code, const std::string& more = "") {
    return failure_of({.sends = 1, .status = status, .body = "<Error><Code>" + code + "</Code>" + more + "</Error>"},
                      call, {}, example_time);
  };
  EXPECT_EQ(failure("GET", 404, "NoSuchKey").kind, Kind::missing);
  EXPECT_EQ(failure("GET", 404, "").kind, Kind::missing_bucket);
  EXPECT_EQ(failure("GET", 500, "InternalError").kind, Kind::transient);
  EXPECT_EQ(failure("PUT", 500, "InternalError").kind, Kind::unknown_outcome);
  EXPECT_EQ(failure("PUT", 503, "SlowDown").kind, Kind::transient);
  EXPECT_EQ(failure("PUT", 507, "XMinioStorageFull").kind, Kind::full);
  EXPECT_EQ(failure("PUT", 403, "RequestTimeTooSkewed").kind, Kind::clock_skew);
  EXPECT_EQ(failure("GET", 400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>").remedy,
            "set region = \"eu-west-1\"");
}

TEST(S3Replies, AnIncompleteListingIsNoListing) {
  EXPECT_FALSE(parse_listing("<html>Welcome</html>", ""));
  EXPECT_FALSE(parse_listing("<ListBucketResult><Contents><Key>a</Key></Contents>", ""));
  EXPECT_FALSE(parse_listing("<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>", ""));
}

}  // namespace
}  // namespace edgelog::bucket
