#pragma once
// Searches a table's rows in the order of their offsets, although its files are sorted otherwise.
#include "lake/reader/archive.h"
#include "ops/kafka/scan.h"

namespace edgelog::ops {

// It keeps the contract of EarlierEvents::read_some().
Result<EarlierEvents::Step> search_rows(const Archive& archive, const Search& search, Range& range,
                                        std::size_t bytes_max);

// Passes all rows of the range as records, without their senders. An error of `visit` ends it.
Status visit_rows(const Archive& archive, Range range, const std::function<Status(const EventView&)>& visit);

}  // namespace edgelog::ops
