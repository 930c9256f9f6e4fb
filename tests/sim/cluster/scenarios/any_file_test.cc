// Any one file of a broker is damaged, shortened or lost, while it has the only other copy of acknowledged records.
#include "tests/sim/cluster/scenarios/one_partition.h"

namespace edgelog::sim::cluster {

namespace {

enum class Harm : std::uint8_t { flipped, halved, lost };

class OneHarmedFile : public OnePartition {
 public:
  OneHarmedFile() {
    create();
    write(5);
    third->kill(false);
    write(2);
    cluster.pass(seconds(2));  // a checkpoint; before it, damage could pass for a torn write
    first->kill(false);
    second->kill(false);
  }
  std::vector<std::string> files() { return second->disk().files(); }

  void harm(const std::string& path, Harm how) {
    testing::SimDisk& disk = second->disk();
    const std::size_t size = disk.contents(path)->size();
    if (how == Harm::lost || size == 0) return disk.lose_file(path);
    if (how == Harm::flipped) return disk.flip_bit(path, size / 2, 0);
    const port::FileId file = *disk.open(path, port::OpenMode::existing);
    ASSERT_TRUE(disk.truncate(file, size / 2));
    disk.close(file);
  }
  void TestBody() override {
    if (!opens()) second->lose_disk();  // what an operator does with a broker that refuses to start
    second->start();
    third->start();
    cluster.pass(seconds(4));
    for (Node* const node : {second, third}) {
      if (node->cluster().leading(id) != edgelog::broker::Leading::yes) continue;
      EXPECT_EQ(log(node).end(), Offset{7});
    }
    first->start();
    cluster.pass(seconds(2));
    for (std::int64_t at = 0; at < 7; ++at)
      static_cast<void>(log(second).read(Offset{at}, 1, true, Offset{7}));  // old damage is found by a reader
    cluster.pass(seconds(4));
    expect_whole({first, second, third}, 7);
  }

 private:
  bool opens() {
    edgelog::broker::StoreConfig config;
    config.node = second->id();
    config.replicated = config.inspect = true;
    const bool opened = static_cast<bool>(edgelog::broker::Store::open(second->disk(), config, {}, {}));
    second->disk().kill();
    return opened;
  }
};

TEST(AnyFile, MayBeHarmedWithoutLosingAcknowledgedRecords) {
  const std::vector<std::string> paths = OneHarmedFile().files();
  ASSERT_GT(paths.size(), 15U);
  // Most kinds of file come in twos and threes, and so meet several harms.
  for (std::size_t i = 0; i < paths.size(); ++i) {
    SCOPED_TRACE(paths[i] + ", harm " + std::to_string(i % 3));
    OneHarmedFile story;
    story.harm(paths[i], static_cast<Harm>(i % 3));
    story.TestBody();
  }
}

}  // namespace

}  // namespace edgelog::sim::cluster
