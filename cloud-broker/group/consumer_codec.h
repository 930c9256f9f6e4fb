#pragma once
// The bytes of the records in consumer_records.h. Others use encode() and decode() of records.h.
#include "cloud-broker/group/records.h"

namespace edgelog::broker::group {

EncodedRecord encode_consumer_record(const Record& record);
// `key` has at least its version.
std::optional<Record> decode_consumer_record(Bytes key, std::optional<Bytes> value, const char*& why);

}  // namespace edgelog::broker::group
