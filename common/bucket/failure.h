#pragma once
// Why a call to a bucket failed, sorted by what the caller must do about it.
#include <optional>
#include <string>
#include <utility>

#include "common/base/result.h"

namespace edgelog::bucket {

enum class Kind : unsigned char {
  missing,           // The bucket exists, and the object does not.
  condition_failed,  // A conditional put wrote nothing.
  unknown_outcome,   // A put or a removal may have happened, or may still happen later.
  transient,         // Nothing changed: the store is unreachable, slow or busy. Retry with backoff.
  cancelled,         // The caller stopped a call that changed nothing.
  // The rest last until an operator acts. Keep retrying slowly, and show the text.
  wrong_keys,
  missing_bucket,  // Also a folder that is not mounted.
  full,
  clock_skew,
  wrong_region,
  refused,  // Anything else, such as an untrusted certificate or an invalid key.
};

struct [[nodiscard]] Failure {
  Kind kind;
  std::string cause;        // "PUT s3://acme/log/a: 403 SignatureDoesNotMatch". It never holds a secret.
  std::string remedy = {};  // Empty if there is nothing for an operator to do.

  std::string text() const { return remedy.empty() ? cause : cause + "; " + remedy; }
  Error error() const {
    switch (kind) {
      case Kind::missing: return {Code::not_found, text()};
      case Kind::condition_failed: return {Code::exists, text()};
      case Kind::unknown_outcome:
      case Kind::transient: return {Code::timeout, text()};
      case Kind::cancelled: return {Code::closed, text()};
      case Kind::full: return {Code::full, text()};
      default: return {Code::io, text()};
    }
  }
  // Lets TRY hand a failure to a caller that returns a Result.
  template <class T>
  operator Result<T>() const {
    return error();
  }
};

// A T or a Failure, used like Result.
template <class T>
class [[nodiscard]] Answer {
 public:
  Answer(T value) : value_(std::move(value)) {}
  Answer(Failure failure) : failure_(std::move(failure)) {}

  explicit operator bool() const { return value_.has_value(); }
  bool failed_with(Kind kind) const { return !value_ && failure_.kind == kind; }
  T& operator*() & { return get(); }
  const T& operator*() const& { return const_cast<Answer*>(this)->get(); }
  T&& operator*() && { return std::move(get()); }
  T* operator->() { return &get(); }
  const T* operator->() const { return &**this; }
  const Failure& error() const {
    ASSERT(!value_);
    return failure_;
  }

 private:
  T& get() {
    ASSERT(value_);
    return *value_;  // NOLINT(bugprone-unchecked-optional-access)
  }

  std::optional<T> value_;
  Failure failure_{Kind::refused, {}};
};

}  // namespace edgelog::bucket
