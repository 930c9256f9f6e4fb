#include "ops/model/search_text.h"

#include <gtest/gtest.h>

namespace edgelog::ops {
namespace {

TEST(SearchText, FindsANameHoweverItIsSpelled) {
  for (const char* typed : {"Zoë", "zoë", "ZOË", "Zoe\u0308"})
    for (const char* stored : {R"({"person":"Zoë"})", R"({"person":"Zo\u00eb"})", R"({"person":"\u005aOE\u0308"})",
                               R"({"payload":"{\"person\":\"Zo\\u00EB"})", "\xff\xfe Zoë"})
      EXPECT_TRUE(SearchText(typed).is_in(stored)) << typed << " in " << stored;
  EXPECT_TRUE(SearchText("strasse").is_in(R"("Stra\u00dfe")"));
  EXPECT_TRUE(SearchText("muller").is_in(R"("M\u00fcller")"));
  EXPECT_TRUE(SearchText("ismail").is_in(R"("\u0130smail")"));
  EXPECT_TRUE(SearchText("😀").is_in(R"("\ud83d\ude00")"));
  EXPECT_TRUE(SearchText(R"(a/b "c")").is_in(R"("A\/B \"C\"")"));
  EXPECT_TRUE(SearchText(R"(c:\new)").is_in(R"(C:\New)"));
  EXPECT_TRUE(SearchText(R"(\u00eb)").is_in(R"("Zo\u00eb")"));
  EXPECT_TRUE(SearchText().is_in(""));
}

TEST(SearchText, FindsWhatAnotherKeyboardWrote) {
  for (const auto& [one, other] : {std::pair{"YILMAZ", "Yılmaz"},
                                   {"o'brien", "O\u2019Brien"},
                                   {"van dijk", "Van\u00a0D\u0133k"},
                                   {"ヤマダ", "ﾔﾏﾀﾞ"},
                                   {"a-12", "Ａ\u2011１２"},
                                   {"ΟΔΥΣΣΕΎΣ", "Οδυσσεύς"}}) {
    EXPECT_TRUE(SearchText(one).is_in(other)) << one;
    EXPECT_TRUE(SearchText(other).is_in(one)) << other;
  }
}

TEST(SearchText, AnAccentStillTellsNamesApart) {
  EXPECT_FALSE(SearchText("Zoë").is_in(R"({"person":"Zoe"})"));
  EXPECT_FALSE(SearchText("Zoë").is_in(R"({"person":"Zo\u00e9"})"));
  for (const char* broken : {"\\", "\\u", "\\u00e", "\\ud83d", "\\ud83d\\u0041", "\\u-0eb"})
    EXPECT_FALSE(SearchText("ë").is_in(broken)) << broken;
}

TEST(ReadableJson, DecodesWhatJsonDoesNotNeedEscaped) {
  EXPECT_EQ(readable_json(R"({"a":"Zo\u00eb \/ \ud83d\ude00"})"), R"({"a":"Zoë / 😀"})");
  for (const char* same : {R"({"a":"\"\\u00eb\n\u0022\u001b\ud83d"})", R"(C:\u00eb)", ""})
    EXPECT_EQ(readable_json(same), same);
}

TEST(SortKey, IgnoresCaseAndAccentsAndComparesNumbersByValue) {
  const std::vector<std::string> names{"", "9 Dam", "Ärztehaus", "attic", "Hall 2", "hall 10", "Hall 10b", "Zoo"};
  for (std::size_t i = 1; i < names.size(); ++i) EXPECT_LT(sort_key(names[i - 1]), sort_key(names[i])) << names[i];
}

}  // namespace
}  // namespace edgelog::ops
