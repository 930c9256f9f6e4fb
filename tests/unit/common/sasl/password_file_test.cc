#include "common/sasl/password_file.h"

#include <gtest/gtest.h>

namespace edgelog::sasl {
namespace {

// Of "sécret: 1". The first two are from mosquitto_passwd 2.0.11, and the others follow the source of Mosquitto 2.1.
const std::string sha512_hash =
    "$6$QUGwbSRpjZXn3U21$axyygdozfWn2GR8HNtUBwf12TtQ42e6jLOtaAWlCjcPrlzYjvUt6+UOG7CwCGKuYyYSFNAhZlm97FNEPi/eSdQ==";
const std::string pbkdf2_hash =
    "$7$101$Bt1Aq1zqGbkFxaJw$JHHUBjG6uQlu17klv9xAX+89a1jCXMbE0aKTtKo58m7uC0o1QOmdJpis7pyehnjzKHz54bK7XJ4YtC2WYLyjBg"
    "==";
const std::string long_pbkdf2_hash =
    "$7$1000$3kto4IPEq/rmSMChbhp832S4SiLzKD9WAXC5T3f+ko83J/V4VG2m62SUrmECosdJIFgedLqNi8waBfnfrFvgyw==$LSFHOd3h/BQ1W"
    "2TqWlwiyOTgJIqAYSNPOzanMfFHuB8MhbxkJIc393+ZSUgubzAuyNt7Gbfx3qvY8X+W4AjZbw==";
const std::string argon2_hash =
    "$argon2id$v=19$m=47104,t=1,p=1$3kto4IPEq/rmSMChbhp832S4SiLzKD9WAXC5T3f+ko83J/V4VG2m62SUrmECosdJIFgedLqNi8waBfn"
    "frFvgyw$jyvhLBcdD/w+udbnFNO30VfETQ1+ZS7ddcgzGrZtza/OGI/Z7FnKPwpuDk2WVHcme+FdvJycA9SR58goIj4wVw";

TEST(PasswordFile, EachKindOfHashFitsOnlyItsPassword) {
  for (const std::string& hash : {sha512_hash, pbkdf2_hash, long_pbkdf2_hash, argon2_hash}) {
    EXPECT_EQ(PasswordFile::parse("door:" + hash).problem, "");
    EXPECT_TRUE(is_password_of(hash, "sécret: 1")) << hash;
    for (const std::string_view wrong : {std::string_view("sécret: 2"), std::string_view(""), std::string_view(hash)})
      EXPECT_FALSE(is_password_of(hash, wrong)) << hash;
  }
  EXPECT_FALSE(is_password_of("", ""));
}

TEST(PasswordFile, ItIsReadAsEditorsSaveIt) {
  const std::string door = "front door:" + sha512_hash, lamp = "lamp:" + pbkdf2_hash;
  std::string utf16 = "\xff\xfe";
  for (const char c : door + "\r\n" + lamp + "\r\n") utf16 += {c, '\0'};
  for (const std::string& saved : std::vector<std::string>{
           "\xef\xbb\xbf# users\r\n\r\n front door : " + sha512_hash + " \r\n" + lamp, utf16, door + "\r" + lamp + "\r",
           door + "  # K\xfc" + "che\n\xef\xbb\xbf" + lamp + "\xc2\xa0\n"}) {
    const PasswordFile file = PasswordFile::parse(saved);
    EXPECT_EQ(file.problem, "");
    EXPECT_EQ(file.hashes, (decltype(file.hashes){{"front door", sha512_hash}, {"lamp", pbkdf2_hash}}));
    const PasswordFile changed = PasswordFile::parse(with_random_password(saved, "lamp", "new"));
    EXPECT_EQ(changed.hashes.at("front door"), sha512_hash);
    EXPECT_TRUE(is_password_of(changed.hashes.at("lamp"), "new"));
  }
}

TEST(PasswordFile, ABadLineLocksOutOnlyItsUserAndIsNotQuoted) {
  for (const std::string& line : std::vector<std::string>{
           "lamp:hunter2", "hunter2", "t\xfcr:" + sha512_hash, "lamp:", ":" + sha512_hash,
           "lamp:" + pbkdf2_hash.substr(0, 60), "lamp:$7$0" + pbkdf2_hash.substr(6),
           "lamp:$7$2000000" + pbkdf2_hash.substr(6), "lamp:$argon2id$v=19$m=4000000,t=1,p=1$c29tZXNhbHQ$c29tZXNhbHQ",
           "door:" + pbkdf2_hash}) {
    const PasswordFile file = PasswordFile::parse("door:" + sha512_hash + "\n" + line + "\n");
    EXPECT_EQ(file.hashes, (decltype(file.hashes){{"door", sha512_hash}})) << line;
    EXPECT_TRUE(file.problem.starts_with("2: expected ")) << file.problem;
    EXPECT_EQ(file.problem.find("hunter2"), std::string::npos);
  }
}

TEST(PasswordFile, ANewPasswordReplacesOnlyItsUsersLine) {
  const std::string others = "# mine\ndoors:" + sha512_hash + "\n";
  const std::string after = with_random_password("door:" + pbkdf2_hash + "\n" + others, "door", "new");
  EXPECT_TRUE(after.starts_with(others));
  EXPECT_TRUE(is_password_of(PasswordFile::parse(after).hashes.at("door"), "new"));
}

}  // namespace
}  // namespace edgelog::sasl
