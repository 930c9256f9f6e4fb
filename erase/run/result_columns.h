#pragma once
// Follows the fields of an erasure into the results of queries, by what their checkpoints say of their columns.
#include "erase/run/remains.h"

namespace edgelog::ops::erasing {

// It has each topic downstream of `topics`, and each field. A column does not count if another query may fill it with
// something else. One that has not stated its columns, as before version 0.10, may do so with each.
Result<CarryingColumns> follow_fields(Cluster& cluster, const std::vector<cli::QueryLink>& queries,
                                      const std::vector<std::string>& topics, const std::vector<std::string>& fields);
// A sentence for each topic and field.
std::vector<std::string> sentences_on_columns(const CarryingColumns& columns);

// A line for each other topic whose newest results are of no known query. Nothing tells what that query has read.
Remainders remainders_of_former_queries(Cluster& cluster, const std::vector<cli::QueryLink>& queries,
                                        const std::vector<std::string>& erased_topics);

}  // namespace edgelog::ops::erasing
