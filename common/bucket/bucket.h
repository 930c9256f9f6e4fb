#pragma once
// Objects by key, in an S3 bucket or a folder; open.h makes one.
//
// Every call blocks, and any number of threads may call at once. A call makes one attempt, and retrying.h adds further
// ones. An object appears whole or not at all, and a put that succeeds is durable.
//
// Keys are relative to the prefix in the bucket's URL. They have parts between slashes and at most 900 bytes. No part
// is empty, longer than 255 bytes or begins with a dot. One key must not be the folder of another, as "a" is of "a/b".
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"
#include "common/bucket/failure.h"

namespace edgelog::bucket {

// What limits one call. A transfer that stands still for 30 seconds also ends.
struct Limits {
  Duration timeout = seconds(600);
  const std::atomic<bool>* stop = nullptr;  // Once it is set, the call returns within about 100 ms.
};

// Some stores ignore conditions without a word; see probe.h.
struct Condition {
  bool absent = false;
  std::string etag = {};  // If not empty, the object must have this tag. MinIO also creates a missing one.

  static Condition if_absent() { return {true, {}}; }
  static Condition if_match(std::string etag) { return {false, std::move(etag)}; }
};

struct Range {
  std::uint64_t offset = 0;
  std::uint64_t length = 0;  // At least 1.
};

struct Info {
  std::string key;
  std::uint64_t size = 0;  // Of the whole object, also after a ranged get.
  std::string etag;        // Without quotes. It changes when the object's bytes change.
  WallMillis modified{};   // By the store's clock, to the second.
};

struct Object {
  std::string bytes;
  Info info;
};

struct Page {
  std::vector<Info> objects;  // At most 1,000, in byte order of their keys.
  std::string next;           // The key after which the next page begins. It is empty after the last.
};

class Bucket {
 public:
  virtual ~Bucket() = default;

  // Returns the new object's tag.
  virtual Answer<std::string> put(std::string_view key, std::string_view bytes, const Condition& condition = {},
                                  const Limits& limits = {}) = 0;
  // A range is cut at the object's end, so one that begins there or later gives no bytes.
  virtual Answer<Object> get(std::string_view key, std::optional<Range> range = {}, const Limits& limits = {}) = 0;
  virtual Answer<Info> head(std::string_view key, const Limits& limits = {}) = 0;
  // The keys that begin with `prefix`, at any depth. The prefix may be empty, or end in the middle of a part. The
  // page begins behind `after`, which need not be a key that exists.
  virtual Answer<Page> list(std::string_view prefix, std::string_view after = {}, const Limits& limits = {}) = 0;
  // Removing a missing object succeeds.
  virtual Answer<Ok> remove(std::string_view key, const Limits& limits = {}) = 0;
  // Deletes the bytes of unfinished puts of keys that begin with `prefix`, whoever began them. A put that is still
  // going on fails. Only a folder keeps such bytes.
  virtual Answer<Ok> abandon_puts(std::string_view /*prefix*/, const Limits& /*limits*/) { return Ok{}; }
  // A bucket with versioning keeps what was removed or replaced. This deletes those versions, and the markers that hide
  // them, of the keys that begin with `prefix`. It fails unless all are gone. Other buckets have nothing to do.
  virtual Answer<Ok> remove_old_versions(std::string_view /*prefix*/, const Limits& /*limits*/) { return Ok{}; }
  // Whether the store has answered a removal with a delete marker. It makes no request.
  virtual bool has_shown_versioning() const { return false; }
  // Whether removed objects remain as versions that no lifecycle rule deletes.
  virtual Answer<bool> keeps_removed_objects(const Limits& /*limits*/) { return false; }

  // "s3://acme/log" or "/mnt/history", without a final slash.
  virtual const std::string& url() const = 0;
};

// All pages of a listing. It is refused if there are more than `count_max` objects.
Answer<std::vector<Info>> list_all(Bucket& bucket, std::string_view prefix, const Limits& limits = {},
                                   std::size_t count_max = 1'000'000);

bool is_valid_key(std::string_view key);

}  // namespace edgelog::bucket
