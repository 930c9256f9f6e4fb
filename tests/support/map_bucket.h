#pragma once
// A blocking bucket over a map that the test owns. Only one thread may use it.
#include <map>
#include <string>

#include "common/base/bytes.h"
#include "common/bucket/bucket.h"

namespace edgelog::testing {

class MapBucket final : public bucket::Bucket {
 public:
  explicit MapBucket(std::map<std::string, Buffer>& objects) : objects_(objects) {}

  bucket::Answer<std::string> put(std::string_view key, std::string_view bytes, const bucket::Condition&,
                                  const bucket::Limits&) override {
    objects_[std::string(key)].assign(as_bytes(bytes).begin(), as_bytes(bytes).end());
    return std::string();
  }
  // It serves no ranges.
  bucket::Answer<bucket::Object> get(std::string_view key, std::optional<bucket::Range> range,
                                     const bucket::Limits&) override {
    ASSERT(!range);
    const auto found = objects_.find(std::string(key));
    if (found == objects_.end()) return bucket::Failure{bucket::Kind::missing, std::string(key) + " is missing"};
    return bucket::Object{std::string(as_text(found->second)), {found->first, found->second.size(), {}}};
  }
  bucket::Answer<bucket::Info> head(std::string_view key, const bucket::Limits& limits) override {
    const auto object = get(key, std::nullopt, limits);
    return object ? bucket::Answer<bucket::Info>(object->info) : object.error();
  }
  bucket::Answer<bucket::Page> list(std::string_view prefix, std::string_view after, const bucket::Limits&) override {
    constexpr std::size_t page_objects = 25;
    bucket::Page page;
    auto each = objects_.upper_bound(std::string(std::max(prefix, after)));
    for (; each != objects_.end() && each->first.starts_with(prefix) && page.next.empty(); ++each) {
      page.objects.push_back({each->first, each->second.size(), {}});
      if (page.objects.size() == page_objects) page.next = each->first;
    }
    return page;
  }
  bucket::Answer<Ok> remove(std::string_view key, const bucket::Limits&) override {
    objects_.erase(std::string(key));
    return Ok{};
  }
  const std::string& url() const override { return url_; }

 private:
  std::map<std::string, Buffer>& objects_;
  const std::string url_ = "s3://simulated";
};

}  // namespace edgelog::testing
