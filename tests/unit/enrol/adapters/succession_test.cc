#include "common/enrol/succession.h"

#include <gtest/gtest.h>

#include "enrol/adapters/authority.h"

namespace edgelog::enrol {
namespace {

TEST(Succession, LeadsForwardButNeitherBackNorSideways) {
  const Authority first = Authority::create(), second = first.successor(), rival = first.successor();
  const auto third = Authority::from_pem(second.successor().key_file_text(), first.certificate().pem());
  ASSERT_TRUE(third);
  EXPECT_TRUE(third->succeeds(first) && third->succeeds(second));
  EXPECT_FALSE(first.succeeds(second) || second.succeeds(*third) || rival.succeeds(second));
  EXPECT_FALSE(descends_from(certificates_in(rival.chain_pem() + second.chain_pem()), second.key().fingerprint()));
}

TEST(Succession, TheKeyOfASiteIsNoSuccessor) {
  const Authority real = Authority::create(), own = Authority::create();
  const std::vector chain{own.issue({"service", Key::generate()}), own.certificate(), real.issue({"site", own.key()}),
                          real.certificate()};
  EXPECT_TRUE(descends_from(chain, own.key().fingerprint()));
  EXPECT_FALSE(descends_from(chain, real.key().fingerprint()));
}

}  // namespace
}  // namespace edgelog::enrol
