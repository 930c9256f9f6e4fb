#include "common/json/writer.h"

#include <gtest/gtest.h>

namespace edgelog::json {
namespace {

TEST(JsonWriter, EscapesOnlyWhatJsonRequires) {
  EXPECT_EQ(json::quoted("K\xc3\xbc\"/\\\n"), "\"K\xc3\xbc\\\"/\\\\\\u000a\"");
}

TEST(JsonWriter, ReplacesBytesThatAreNotUtf8) { EXPECT_EQ(json::quoted("x\xffy\xc3"), "\"x\\ufffdy\\ufffd\""); }

}  // namespace
}  // namespace edgelog::json
