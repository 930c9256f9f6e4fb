#pragma once
// Keeps a lake's offer in the log, so that readers find its catalog. It compares with the log each time, so a restore
// or a deleted topic loses no offer. If a table has lost its history, the offer says so from then on. One thread.
#include "lake/catalog/settings.h"
#include "lake/iceberg/metadata.h"
#include "lake/reader/offers.h"
#include "lake/settings/settings.h"

namespace edgelog::catalog {

class Announcer {
 public:
  Announcer(const lake::Settings& lake, const Settings& catalog, bucket::Bucket& store, bucket::Limits limits,
            ops::ClusterOptions own_login)
      : lake_(lake), url_(catalog.address()), store_(store), limits_(limits), cluster_(std::move(own_login)) {}

  // Call it about once a second. It returns why readers may not find the lake, or nothing.
  const std::string& step();
  // Not empty for a week after it has found that history is gone.
  const std::string& warning() const { return warning_; }

 private:
  struct KnownTable {
    std::optional<lake::Metadata> metadata;
    std::string hint;
  };

  Status announce();
  bool is_absent(const std::string& name);
  Status update_topic(const std::string& name, ops::Offer& offer);
  Status read_table(const ops::Topic& topic, ops::Offer& offer);
  Status note_loss(const ops::Topic& topic, const ops::KeptTopic& announced, ops::KeptTopic& present);

  const lake::Settings& lake_;
  const std::string url_;
  bucket::Bucket& store_;
  const bucket::Limits limits_;
  ops::Cluster cluster_;
  std::map<std::string, KnownTable> tables_;
  Instant due_{};
  std::string problem_, warning_;
};

}  // namespace edgelog::catalog
