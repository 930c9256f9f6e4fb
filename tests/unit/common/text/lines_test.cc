#include "common/text/lines.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "common/text/utf8.h"

namespace edgelog::text {
namespace {

using ::testing::ElementsAre;
using namespace std::string_literals;

constexpr std::size_t line_max = 100;

// Each line, or "LINE:COLUMN: fault".
std::vector<std::string> lines_of(const std::string& bytes, Encoding* encoding = nullptr, std::size_t chunk = 1 << 16) {
  Lines lines(line_max, encoding);
  std::vector<std::string> all;
  const auto take = [&] {
    for (Line line; lines.next(line);)
      all.push_back(line.fault.empty()
                        ? std::string(line.text)
                        : std::to_string(line.number) + ":" + std::to_string(line.column) + ": " + line.fault);
  };
  for (std::size_t at = 0; at < bytes.size(); at += chunk) {
    lines.feed(std::string_view(bytes).substr(at, chunk));
    take();
  }
  lines.end();
  take();
  return all;
}

std::string utf16(std::u16string_view text, bool little, bool mark) {
  std::string bytes;
  const auto put = [&](char16_t unit) {
    const char high = static_cast<char>(unit >> 8), low = static_cast<char>(unit & 0xff);
    bytes += little ? low : high;
    bytes += little ? high : low;
  };
  if (mark) put(0xfeff);
  for (const char16_t unit : text) put(unit);
  return bytes;
}

TEST(Lines, EveryWayToSaveAFileGivesTheSameLines) {
  const std::vector<std::string> expected{"zeit;raum", "3:00;Büro 🏠", "4:00;Hall"};
  const std::u16string wide = u"zeit;raum\n3:00;Büro 🏠\n4:00;Hall\n";
  const std::vector<std::string> files{"zeit;raum\n3:00;Büro 🏠\n4:00;Hall\n",
                                       "zeit;raum\n3:00;Büro 🏠\n4:00;Hall",
                                       "\xef\xbb\xbfzeit;raum\n3:00;Büro 🏠\n4:00;Hall\n",
                                       "zeit;raum\r\n3:00;Büro 🏠\r\n4:00;Hall\r\n",
                                       "zeit;raum\r3:00;Büro 🏠\r4:00;Hall\r",
                                       "zeit;raum\r\n3:00;Büro 🏠\n4:00;Hall\r",
                                       "zeit;raum\n\xef\xbb\xbf"
                                       "3:00;Büro 🏠\n4:00;Hall\n",
                                       utf16(wide, true, true),
                                       utf16(wide, false, true)};
  for (const auto& file : files)
    for (const std::size_t chunk : {1u, 2u, 3u, 7u, 1000u})
      EXPECT_EQ(lines_of(file, nullptr, chunk), expected) << chunk;
}

TEST(Lines, BytesThatAreNoTextAreNamedAndTheNextLineIsRead) {
  EXPECT_THAT(lines_of("a\nB\xfcro\nc"), ElementsAre("a", "2:2: byte 0xFC is not UTF-8", "c"));
  EXPECT_THAT(lines_of("é\x80\n"), ElementsAre("1:2: byte 0x80 is not UTF-8"));
  EXPECT_THAT(lines_of(utf16(u"ab\xd800", true, true)), ElementsAre("1:3: the text is not UTF-16LE"));
  EXPECT_THAT(lines_of(utf16(u"ab", true, true) + "c"), ElementsAre("1:3: the text is not UTF-16LE"));
}

TEST(Lines, ANamedEncodingIsDecoded) {
  auto western = Encoding::named("windows-1252");
  ASSERT_TRUE(western) << western.error().what;
  EXPECT_THAT(lines_of("B\xfcro \x80\n\xb0"
                       "C\n",
                       &*western),
              ElementsAre("Büro €", "°C"));
  EXPECT_THAT(lines_of("\xef\xbb\xbf"
                       "Büro\n",
                       &*western),
              ElementsAre("Büro"))
      << "the mark says UTF-8";
  EXPECT_THAT(lines_of("a\nBüro\n", &*western), ElementsAre("a", "BÃ¼ro")) << "the name counts";
  EXPECT_THAT(lines_of("B\xfcro\n\x81\n", &*western), ElementsAre("Büro", "2:1: the text is not windows-1252"));
  for (const char* name : {"", "no-such-encoding", "windows-1252//IGNORE"}) EXPECT_FALSE(Encoding::named(name)) << name;
}

TEST(Lines, Utf16WithoutAMarkIsRefusedUnlessItIsNamed) {
  for (const bool little : {true, false}) {
    const std::string file = utf16(u"time;room\n3:00;Hall\n", little, false);
    EXPECT_THAT(lines_of(file).front(), testing::HasSubstr("no byte-order mark"));
    auto named = Encoding::named(little ? "utf-16le" : "utf-16be");
    EXPECT_THAT(lines_of(file, &*named, 1), ElementsAre("time;room", "3:00;Hall"));
  }
}

TEST(Decode, TakesTheMarkOrElseTheNameOrElseUtf8) {
  const std::string name = "\xd6\xa3\xce\xb0";  // It is valid UTF-8 too.
  EXPECT_EQ(decode(name, "gb18030"), "郑伟");
  EXPECT_EQ(decode(name, ""), name);
  EXPECT_EQ(decode("\xef\xbb\xbf郑伟", "gb18030"), "郑伟");
  EXPECT_EQ(decode(utf16(u"a\xd800z", false, true), "gb18030"), "a\uFFFDz");
  EXPECT_EQ(decode("M\xfcller, Zoë", ""), "M\uFFFDller, Zoë");
  EXPECT_EQ(decode("\xd5\xc5\xc8", "gb18030"), "张\uFFFD");
}

TEST(Lines, ALineThatIsTooLongIsRefusedAndNotKept) {
  const std::string file = std::string(10 * line_max, 'x') + "\nnext\n" + std::string(line_max, 'y');
  for (const std::size_t chunk : {1u, 64u, 5000u})
    EXPECT_THAT(lines_of(file, nullptr, chunk),
                ElementsAre("1:0: the line is longer than 100 bytes", "next", std::string(line_max, 'y')));
}

// Somebody types: what is complete must not wait for the next bytes.
TEST(Lines, ACompleteLineIsGivenAtOnce) {
  for (const std::string first : {"{}\n", "a\r", "1\n", "long enough\n"}) {
    Lines lines(line_max);
    Line line;
    lines.feed(first);
    EXPECT_TRUE(lines.next(line)) << first;
  }
}

TEST(ReadWhole, NamesThePlaceOfWhatIsNoText) {
  EXPECT_EQ(*read_whole("\xef\xbb\xbf"
                        "a = 1\r\nb = 2\0\0"s,
                        "x.toml"),
            "a = 1\nb = 2\n");
  EXPECT_EQ(read_whole("a = 1\nb = \"\xfc\"\n", "x.toml").error().what,
            "x.toml:2:6: byte 0xFC is not UTF-8; save the file as UTF-8");
}

TEST(Utf8, TakeCharacterReadsWhatAppendWrote) {
  for (const char32_t c : {U'a', U'\0', U'é', U'€', U'🏠', U'\x10ffff'}) {
    std::string text;
    append_utf8(text, c);
    std::string_view rest = text;
    EXPECT_EQ(valid_utf8(text), text.size());
    EXPECT_EQ(take_character(rest), c);
    EXPECT_TRUE(rest.empty());
  }
}

TEST(Trim, TakesOffWhatExportsLeave) {
  EXPECT_EQ(trim(" \t\xc2\xa0 a b \xe2\x80\xaf\0\0"s), "a b");
  EXPECT_EQ(trim_end("  a \0 "s), "  a");
  EXPECT_EQ(trim("\xc2\xa0"), "");
}

}  // namespace
}  // namespace edgelog::text
