#include "edge-agent/manage/order_book.h"

#include <gtest/gtest.h>

#include <map>

namespace edgelog::agent {
namespace {

using fleet::OrderState;

// The power fails in one write, which then has taken effect or not. Nothing is written afterwards.
struct FailingFiles {
  std::map<std::string, std::string> files;
  int writes_left = 1000;
  bool last_takes_effect = false;

  OrderBook open() {
    return {{[this](const std::string& name) -> Result<std::string> {
               if (!files.contains(name)) return Error{Code::not_found, name};
               return files.at(name);
             },
             [this](const std::string& name, std::string_view text) -> Status {
               if (writes_left > 0 || (writes_left == 0 && last_takes_effect)) files[name] = text;
               if (writes_left-- <= 0) return Error{Code::io, "no power"};
               return Ok{};
             }},
            "a1"};
  }
};

Status begin_order(OrderBook& book, std::int64_t serial) {
  const fleet::Order order{"a1", serial, "me", seconds(1), {"b"}};
  book.receive("signature\n" + fleet::encode(order), order);
  return book.attempt();
}

TEST(OrderBook, AfterAPowerCutAtAnyWriteAnOrderThatPassedItsTrialRuns) {
  for (int cut = 0; cut < 12; ++cut) {
    FailingFiles disk{{}, cut / 2, cut % 2 == 1};
    std::int64_t reported = 0, passed = 0;
    OrderBook book = disk.open();
    for (std::int64_t serial = 1; serial <= 3 && disk.writes_left >= 0 && begin_order(book, serial); ++serial) {
      if (serial == 2) {
        book.fail(OrderState::reverted, "it is bad");
        continue;
      }
      passed = serial;
      if (book.succeed(5)) reported = serial;
    }
    const OrderBook after = disk.open();
    const std::int64_t running = after.good() ? after.good()->order.serial : 0;
    EXPECT_TRUE(running == reported || running == passed) << "cut " << cut;
    EXPECT_EQ(after.damage(), "");
    if (!after.last()) continue;
    EXPECT_EQ(after.last()->state == OrderState::applied, after.last()->order.serial == running) << "cut " << cut;
    EXPECT_FALSE(after.is_new(after.last()->order));
  }
}

TEST(OrderBook, AnInterruptedTrialIsRepeatedTwice) {
  FailingFiles disk;
  OrderBook first = disk.open();
  ASSERT_TRUE(begin_order(first, 1));
  for (const bool tried : {true, true, false}) {
    OrderBook book = disk.open();
    ASSERT_TRUE(book.is_open());
    EXPECT_EQ(static_cast<bool>(book.attempt()), tried);
  }
}

TEST(OrderBook, ADamagedFileIsNamedAndDoesNotRun) {
  FailingFiles disk;
  OrderBook book = disk.open();
  ASSERT_TRUE(begin_order(book, 1) && book.succeed(0));
  std::string& good = disk.files.at("good");
  good.replace(good.find("\"me\""), 4, "\"we\"");
  EXPECT_FALSE(disk.open().good());
  EXPECT_EQ(disk.open().damage(), "the file orders/good is damaged");
}

}  // namespace
}  // namespace edgelog::agent
