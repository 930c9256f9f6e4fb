#pragma once
// Gives a lake in a folder the table of another lake, through that lake's catalog. It never merges two tables.
#include "lake/reader/offers.h"
#include "lake/settings/settings.h"

namespace edgelog::ops::cli {

class TableFetch {
 public:
  // `store` is the lake's own. The arguments must outlive it.
  TableFetch(Cluster& cluster, const lake::Settings& settings, bucket::Bucket& store, Topic topic)
      : cluster_(cluster), settings_(settings), store_(store), topic_(std::move(topic)) {}

  // Finds the lakes that have history which the own table lacks. It changes nothing.
  Status plan(const std::vector<Offer>& offers);
  const std::string& topic() const { return topic_.name; }
  // The one that reaches back furthest is first.
  const std::vector<Offer>& sources() const { return sources_; }
  // Whether the own table may have history that this source lacks.
  bool may_lose_rows_to(const Offer& source) const;

  struct Outcome {
    std::int64_t rows = 0, bytes = 0;
    std::string set_aside = {};  // The folder of the former table, if that had rows.
  };
  // The table changes in one step, after all files have arrived. The lake's worker must be stopped if it has a table.
  Result<Outcome> perform(const Offer& source);

 private:
  std::string table_folder() const;
  Status await_stopped_worker();
  Status check_source(bucket::Bucket& source);
  Result<Outcome> stage(bucket::Bucket& source, const std::string& staging);
  Status swap_in(const std::string& staging, Outcome& outcome);

  Cluster& cluster_;
  const lake::Settings& settings_;
  bucket::Bucket& store_;
  const Topic topic_;
  KeptTopic own_;
  std::vector<Offer> sources_;
};

}  // namespace edgelog::ops::cli
