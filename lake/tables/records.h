#pragma once
// What a lake keeps beside its tables: the requests to erase, and where it has been copied to. The catalog serves
// neither.
#include <string>
#include <vector>

#include "common/bucket/bucket.h"
#include "erase/request/request.h"

namespace edgelog::lake {

inline std::string request_key(const std::string& id) { return "erasures/" + id; }
// The table's positions in deleted topics of its name; see lake/writer/succession.h.
inline std::string succession_key(const std::string& topic) { return "edgelog/succession/" + topic; }

// They come back as repeated ones. Code::corrupt if one cannot be read, since its rows could then return.
Result<std::vector<Request>> load_requests(bucket::Bucket& bucket, const bucket::Limits& limits = {});
Status store_request(bucket::Bucket& bucket, const Request& request, const bucket::Limits& limits = {});

Result<std::vector<std::string>> load_copies(bucket::Bucket& bucket, const bucket::Limits& limits = {});
Status note_copy(bucket::Bucket& bucket, const std::string& url);

}  // namespace edgelog::lake
