#pragma once
// A bucket behind the S3 protocol. s3.cc has the calls for objects, and s3_versions.cc those for their old versions.
#include <atomic>

#include "common/bucket/adapters.h"
#include "common/bucket/key_source.h"
#include "common/bucket/s3_replies.h"

namespace edgelog::bucket {

class S3 final : public Bucket {
 public:
  S3(const Settings& settings, S3Address address)
      : settings_(settings),
        address_(std::move(address)),
        transport_(address_.origin, settings.ca_file),
        keys_(settings) {}

  Answer<std::string> put(std::string_view key, std::string_view bytes, const Condition& condition,
                          const Limits& limits) override;
  Answer<Object> get(std::string_view key, std::optional<Range> range, const Limits& limits) override;
  Answer<Info> head(std::string_view key, const Limits& limits) override;
  Answer<Page> list(std::string_view prefix, std::string_view after, const Limits& limits) override;
  Answer<Ok> remove(std::string_view key, const Limits& limits) override;
  Answer<Ok> remove_old_versions(std::string_view prefix, const Limits& limits) override;
  bool has_shown_versioning() const override { return has_versioning_; }
  Answer<bool> keeps_removed_objects(const Limits& limits) override;
  const std::string& url() const override { return address_.url; }

 private:
  // Ceph takes the tag of If-Match only without quotes. The first put that succeeds shows which form this store takes.
  enum class TagForm : unsigned char { unknown, quoted, bare };

  std::string target_of(std::string_view key) const;
  std::string bucket_target(std::string_view query) const;
  std::string listing_target(std::string_view query, std::string_view prefix) const;
  Failure not_s3(std::string_view method, std::string_view key, std::string_view fault) const;
  Answer<Reply> call(Request request, std::string_view key, std::string_view body, const Limits& limits);
  Answer<Reply> send_put(std::string_view key, std::string_view bytes, const Condition& condition, TagForm form,
                         const Limits& limits);
  Answer<Object> beyond_the_end(std::string_view key, std::uint64_t offset, const Limits& limits);

  // `next_query` is that of the page before, or empty.
  Answer<VersionPage> list_versions(std::string_view prefix, const std::string& next_query, const Limits& limits);
  Answer<Ok> send_deletion(const std::string& body, const Limits& limits);
  Answer<Ok> remove_versions(const std::vector<ObjectVersion>& versions, const Limits& limits);
  Answer<Ok> require_no_versioning(const Failure& listing, const Limits& limits);

  const Settings settings_;
  const S3Address address_;
  Transport transport_;
  KeySource keys_;
  std::atomic<TagForm> tag_form_ = TagForm::unknown;
  std::atomic<bool> has_versioning_ = false;  // An answer has shown that the bucket has versioning, or once had it.
};

}  // namespace edgelog::bucket
