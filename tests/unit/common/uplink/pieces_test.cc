#include "common/uplink/pieces.h"

#include <gtest/gtest.h>

#include "common/uplink/site_list.h"

namespace edgelog::uplink {
namespace {

using namespace std::string_view_literals;

TEST(Pieces, HaveTheDocumentedBytesAndAreNoLooks) {
  const Buffer bytes = encode(Piece{{1, 2}, PartitionIndex{3}, 6, 4, 5, as_bytes("ab")});
  EXPECT_EQ(as_text(bytes), "\x20\0\0\0\1\0\0\0\2\0\0\0\3\0\0\0\6\0\0\0\4\5ab"sv);
  EXPECT_TRUE(piece_in(bytes).value_or(Piece{.total = 1}).is_last());
  LookRequest look;
  EXPECT_FALSE(decode(bytes, look));
  EXPECT_EQ(as_text(encode(PieceReceipt{{{1, 2}, PieceReceipt::no_room}, 5})),
            "\x21\0\0\0\1\0\0\0\2\xff\xff\xff\xfe\5"sv);
}

TEST(Pieces, MustLieWithinTheirBatch) {
  for (const auto& [total, offset] : {std::pair{5, 4}, {0, 0}, {6, -1}, {-1, 0}, {INT32_MAX, INT32_MAX}})
    EXPECT_FALSE(piece_in(encode(Piece{{}, PartitionIndex{0}, total, offset, 0, as_bytes("ab")}))) << total;
  EXPECT_FALSE(piece_in(as_bytes("\x20\0\0"sv)));
}

TEST(Pieces, AreOfferedByOneByteBehindTheList) {
  SiteList list, read;
  const Buffer released = encode(list);
  list.assembled.emplace();
  EXPECT_EQ(encode(list).size(), released.size() + 1);
  list.assembled->assign(200, {{1, 2}, 3});
  ASSERT_TRUE(decode(encode(list), read));
  EXPECT_EQ(read.assembled, list.assembled);
  ASSERT_TRUE(decode(released, read));
  EXPECT_FALSE(read.assembled);
}

TEST(OriginForm, IsAskedForBehindAllOtherPartsOfTheList) {
  for (const std::size_t deletions : {0U, 1U})
    for (const OriginForm form : {OriginForm::text, OriginForm::binary}) {
      SiteList list, read;
      list.assembled.emplace();
      list.deletions.resize(deletions);
      list.origin_form = form;
      ASSERT_TRUE(decode(encode(list), read));
      EXPECT_EQ(read.origin_form, form);
      EXPECT_EQ(read.deletions.size(), deletions);
    }
}

TEST(LinkFigures, TravelInAProperty) {
  Properties properties;
  add_link(properties, {2000, milliseconds(2100)});
  EXPECT_EQ(properties, (Properties{{"link", "2000,2100"}}));
  EXPECT_EQ(link_in(properties), (LinkFigures{2000, milliseconds(2100)}));
  for (const char* text : {"", "1", "1,", "-1,2", "1,x", "99999999999,1"})
    EXPECT_FALSE(link_in({{"link", text}})) << text;
}

}  // namespace
}  // namespace edgelog::uplink
