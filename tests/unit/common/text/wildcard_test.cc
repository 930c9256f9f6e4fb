#include "common/text/wildcard.h"

#include <fnmatch.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace edgelog::text {
namespace {

TEST(Wildcards, AgreeWithTheCLibraryOnAllShortTexts) {
  std::vector<std::string> texts{""};
  for (std::size_t i = 0; texts[i].size() < 5; ++i)
    for (const char c : {'a', 'b', '*'}) texts.push_back(texts[i] + c);
  for (const std::string& pattern : texts)
    for (const std::string& name : texts)
      ASSERT_EQ(matches_wildcards(pattern, name), ::fnmatch(pattern.c_str(), name.c_str(), 0) == 0)
          << pattern << ' ' << name;
}

}  // namespace
}  // namespace edgelog::text
