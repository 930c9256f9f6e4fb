#include "lake/tables/records.h"

#include <map>

#include "common/base/hash.h"

namespace edgelog::lake {
namespace {

constexpr const char* copies_prefix = "copies/";

// By the rest of their keys.
Result<std::map<std::string, std::string>> objects_below(bucket::Bucket& bucket, const std::string& prefix,
                                                         const bucket::Limits& limits) {
  const auto listed = TAKE(bucket::list_all(bucket, prefix, limits));
  std::map<std::string, std::string> objects;
  for (const bucket::Info& info : listed) {
    auto object = TAKE(bucket.get(info.key, {}, limits));
    objects[info.key.substr(prefix.size())] = std::move(object.bytes);
  }
  return objects;
}

}  // namespace

Result<std::vector<Request>> load_requests(bucket::Bucket& bucket, const bucket::Limits& limits) {
  const auto objects = TAKE(objects_below(bucket, request_key(""), limits));
  std::vector<Request> requests;
  for (const auto& [id, json] : objects) {
    auto request = decode_request(id, json);
    if (!request)
      return Error{Code::corrupt, bucket.url() + "/" + request_key(id) +
                                      " is no request to erase that this release knows; upgrade, or if it is damaged, "
                                      "delete it, and the lake takes it from the log again"};
    request->repeated = true;
    requests.push_back(std::move(*request));
  }
  return requests;
}

Status store_request(bucket::Bucket& bucket, const Request& request, const bucket::Limits& limits) {
  TRY(bucket.put(request_key(request.id), encode(request), {}, limits));
  return Ok{};
}

Result<std::vector<std::string>> load_copies(bucket::Bucket& bucket, const bucket::Limits& limits) {
  const auto objects = TAKE(objects_below(bucket, copies_prefix, limits));
  std::vector<std::string> urls;
  for (const auto& [name, url] : objects) urls.push_back(url);
  return urls;
}

Status note_copy(bucket::Bucket& bucket, const std::string& url) {
  const std::string key = copies_prefix + std::to_string(fnv1a(url));
  if (!bucket.head(key)) TRY(bucket.put(key, url));
  return Ok{};
}

}  // namespace edgelog::lake
