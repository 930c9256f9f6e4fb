#include "common/bucket/retrying.h"

#include "common/bucket/repeat.h"

namespace edgelog::bucket {
namespace {

class Retrying final : public Bucket {
 public:
  explicit Retrying(std::shared_ptr<Bucket> inner) : inner_(std::move(inner)) {}

  Answer<std::string> put(std::string_view key, std::string_view bytes, const Condition& condition,
                          const Limits& limits) override {
    bool may_be_written = false;
    auto tag = repeated(limits, [&] {
      auto attempt = inner_->put(key, bytes, condition, limits);
      may_be_written = may_be_written || attempt.failed_with(Kind::unknown_outcome);
      return attempt;
    });
    if (tag || !may_be_written) return tag;
    if (tag.failed_with(Kind::condition_failed))
      if (const auto stored = get(key, {}, limits); stored && stored->bytes == bytes) return stored->info.etag;
    return Failure{Kind::unknown_outcome, tag.error().cause, tag.error().remedy};
  }
  Answer<Object> get(std::string_view key, std::optional<Range> range, const Limits& limits) override {
    return repeated(limits, [&] { return inner_->get(key, range, limits); });
  }
  Answer<Info> head(std::string_view key, const Limits& limits) override {
    return repeated(limits, [&] { return inner_->head(key, limits); });
  }
  Answer<Page> list(std::string_view prefix, std::string_view after, const Limits& limits) override {
    return repeated(limits, [&] { return inner_->list(prefix, after, limits); });
  }
  Answer<Ok> remove(std::string_view key, const Limits& limits) override {
    return repeated(limits, [&] { return inner_->remove(key, limits); });
  }
  Answer<Ok> abandon_puts(std::string_view prefix, const Limits& limits) override {
    return repeated(limits, [&] { return inner_->abandon_puts(prefix, limits); });
  }
  // This call has many requests, and repeats each of them itself.
  Answer<Ok> remove_old_versions(std::string_view prefix, const Limits& limits) override {
    return inner_->remove_old_versions(prefix, limits);
  }
  bool has_shown_versioning() const override { return inner_->has_shown_versioning(); }
  Answer<bool> keeps_removed_objects(const Limits& limits) override { return inner_->keeps_removed_objects(limits); }
  const std::string& url() const override { return inner_->url(); }

 private:
  const std::shared_ptr<Bucket> inner_;
};

}  // namespace

std::shared_ptr<Bucket> with_retries(std::shared_ptr<Bucket> bucket) {
  return std::make_shared<Retrying>(std::move(bucket));
}

std::shared_ptr<Bucket> with_retries(Bucket& bucket) {
  return with_retries(std::shared_ptr<Bucket>(std::shared_ptr<void>(), &bucket));
}

}  // namespace edgelog::bucket
