#pragma once
// The times of the events in each block of an object, by which a reader of an old period passes the later blocks. They
// are a message of their own behind the footer, where brokers up to 0.7 do not look. Pure functions, for any thread.
#include <string>
#include <vector>

#include "cloud-broker/sites/time_spans.h"
#include "common/base/bytes.h"
#include "common/base/result.h"

namespace edgelog::broker::tier {

using BlockTimes = std::vector<site_index::TimeSpans>;

// The batches must be whole. The spans cover what S6 of sites/README.md names.
site_index::TimeSpans times_in(Bytes batches);

Buffer encode_block_times(const std::string& key, const BlockTimes& times);
// Errors: corrupt, unsupported.
Result<BlockTimes> decode_block_times(const std::string& key, Bytes stored);

}  // namespace edgelog::broker::tier
