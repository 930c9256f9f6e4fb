#include "streams/query/flat_json.h"

#include <gtest/gtest.h>

#include <bit>
#include <random>
#include <string>

#include "common/text/numbers.h"

namespace edgelog::streams {
namespace {

TEST(FlatJson, AcceptsOnlyWhatTheFullReaderReadsAlike) {
  const std::string sample = R"({"temperature_c":-21.50, "a":"some longer text","b":true,"":null,"n":0,"f":false})";
  const std::string letters("{}[]\",:\\ \n\t\0-+.019eEtn\x7f\x80\xc3\xff", 26);
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the test must repeat
  json::Reader reader;
  int accepted = 0;
  for (int round = 0; round < 100'000; ++round) {
    std::string text = sample;
    for (int change = 0; change < round % 3; ++change)
      text.replace(random() % text.size(), random() % 3, random() % 2, letters[random() % letters.size()]);
    std::vector<json::Field> fast, full;
    if (!read_flat_object(text, fast)) continue;
    ++accepted;
    reader.clear(text.size(), 1);
    ASSERT_TRUE(reader.read(text, full)) << text;
    ASSERT_EQ(fast.size(), full.size()) << text;
    for (std::size_t i = 0; i < fast.size(); ++i)
      ASSERT_TRUE(fast[i].name == full[i].name && fast[i].value.kind == full[i].value.kind &&
                  fast[i].value.text == full[i].value.text && fast[i].value.raw == full[i].value.raw)
          << text;
  }
  EXPECT_GT(accepted, 40'000);
  EXPECT_LT(accepted, 90'000);
}

TEST(FlatJson, ReadsTheNearestDouble) {
  std::mt19937_64 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the test must repeat
  for (int round = 0; round < 100'000; ++round) {
    std::string text = std::to_string(random() >> (random() % 64));
    if (text.size() > 1) text.insert(1 + random() % (text.size() - 1), ".");
    if (round % 2 == 0) text.insert(0, "-");
    if (round % 7 == 0) text += "e-3";
    ASSERT_EQ(std::bit_cast<std::uint64_t>(*real_of(text)),
              std::bit_cast<std::uint64_t>(*text::to_number<double>(text)))
        << text;
  }
  EXPECT_FALSE(real_of("1e999"));
}

}  // namespace
}  // namespace edgelog::streams
