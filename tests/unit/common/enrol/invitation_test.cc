#include "common/enrol/invitation.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/enrol/form.h"
#include "common/enrol/pki.h"

namespace edgelog::enrol {
namespace {

using ::testing::HasSubstr;

const Invitation sample{Guest::site, {"log.example.org:8443", "0123456789abcdef"}, "fedcba9876543210"};
constexpr std::string_view sample_code =
    "EL1-84r32chk6gtkcdsr75gp4rv4cnk6csb4cdh62e9r6wv3ad1k68rk0v3fcwq6ay31dnr6rs9edxs6eehr6gt37g14dc";

TEST(Invitation, HasTheDocumentedFormat) {
  EXPECT_EQ(sample.code(), sample_code);
  EXPECT_EQ(serial_of(sample.secret), "013465f6e6975baa864ca957f0914ecda9");
}

TEST(Invitation, SurvivesLineBreaksAndUpperCaseAtEveryLength) {
  for (std::string host = "h"; host.size() < 12; host += "x") {
    const auto made = Invitation::make(Guest::server, {host + ":1", random_bytes(fingerprint_bytes)});
    std::string code = made.code().insert(30, "\r\n  ");
    for (char& c : code) c = static_cast<char>(std::toupper(c));
    const auto read = Invitation::from_code(code, Guest::server);
    ASSERT_TRUE(read);
    EXPECT_EQ(read->secret, made.secret);
    EXPECT_EQ(read->service.address, made.service.address);
    EXPECT_EQ(read->service.ca_fingerprint, made.service.ca_fingerprint);
  }
}

TEST(Invitation, NoticesEveryCutAndEveryWrongCharacter) {
  for (std::size_t i = 0; i + 1 < sample_code.size(); ++i) {  // the last character has spare bits
    std::string mistyped(sample_code);
    mistyped[i] = mistyped[i] == 'z' ? 'y' : 'z';
    EXPECT_FALSE(Invitation::from_code(mistyped, Guest::site)) << i;
    EXPECT_FALSE(Invitation::from_code(sample_code.substr(0, i), Guest::site)) << i;
  }
  EXPECT_THAT(Invitation::from_code(sample_code, Guest::server).error().what, HasSubstr("it is for a site"));
}

TEST(Form, CarriesEveryByteInOneWord) {
  std::string bytes;
  for (int i = 0; i < 256; ++i) bytes += static_cast<char>(i);
  const std::string text = Form{{"a", bytes}, {"b", ""}, {"a", "\n"}}.encode();
  EXPECT_EQ(text.find_first_of(" \n"), std::string::npos);
  EXPECT_THAT(Form::parse(text).texts("a"), testing::ElementsAre(bytes, "\n"));
}

TEST(Form, AcceptsAnyText) {
  const Form form = Form::parse("&&x&a=%4&b=%zz%&n=99999999999999999999&=");
  EXPECT_EQ(form.text("a") + form.text("b") + form.text("x"), "%4%zz%");
  EXPECT_EQ(form.number("n"), 0);
}

TEST(Pki, RefusesWhatIsNoKeyOrCertificate) {
  const Key key = Key::generate();
  for (const std::string& text : {std::string(), std::string("x"), key.public_pem().substr(0, 90)})
    EXPECT_FALSE(Key::from_public_pem(text) || Key::from_private_pem(text) || Certificate::from_pem(text));
  EXPECT_EQ(Key::from_public_pem(key.public_pem())->fingerprint(), key.fingerprint());
  const auto infinity = Key::from_public_pem(
      "-----BEGIN PUBLIC KEY-----\nMBkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDAgAA\n-----END PUBLIC KEY-----\n");
  EXPECT_FALSE(infinity && infinity->is_p256());
}

TEST(Pki, SpellsEachHostInOneWay) {
  EXPECT_EQ(canonical_host("[2001:DB8:0::A]"), "2001:db8::a");
  EXPECT_EQ(canonical_host("Log.Example.org"), "log.example.org");
  for (const char* host : {"", "a b", "a,IP:10.0.0.1", "log:8883", "https://log", "*."})
    EXPECT_FALSE(canonical_host(host));
}

}  // namespace
}  // namespace edgelog::enrol
