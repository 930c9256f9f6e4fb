#pragma once
// What an operation gives that the world may refuse. A broken belief is not an Error; it is an ASSERT.
#include <new>
#include <string>
#include <type_traits>
#include <utility>

#include "common/base/assert.h"

namespace edgelog {

enum class Code : unsigned char {
  io,
  corrupt,
  not_found,
  exists,
  invalid,
  full,
  timeout,
  closed,
  unsupported,
  locked,
  unauthenticated,  // The other side refused the login.
  denied,           // The caller lacks a right.
};

// Why an operation failed. `what` names operation and object, and the reason as the world gave it:
// "open /var/lib/edgelog/00000.log: No space left on device". The caller acts on `code`.
struct [[nodiscard]] Error {
  Code code;
  std::string what;
};

// A T or an Error. It is a union because std::variant costs the compiler about a hundred functions for each T.
template <class T>
class [[nodiscard]] Result {
 public:
  Result(T value) : value_(std::move(value)), ok_(true) {}
  Result(Error error) : error_(std::move(error)), ok_(false) {}
  Result(Result&& other) noexcept : ok_(other.ok_) { take(other); }
  Result(const Result& other)
    requires std::is_copy_constructible_v<T>
      : ok_(other.ok_) {
    if (ok_)
      new (&value_) T(other.value_);
    else
      new (&error_) Error(other.error_);
  }
  Result& operator=(Result other) noexcept {
    destroy();
    ok_ = other.ok_;
    take(other);
    return *this;
  }
  ~Result() { destroy(); }

  explicit operator bool() const { return ok_; }
  T& operator*() & { return get(); }
  const T& operator*() const& { return const_cast<Result*>(this)->get(); }
  T&& operator*() && { return std::move(get()); }
  T* operator->() { return &get(); }
  const T* operator->() const { return &const_cast<Result*>(this)->get(); }
  const Error& error() const& {
    ASSERT(!ok_);
    return error_;
  }
  Error&& error() && {
    ASSERT(!ok_);
    return std::move(error_);
  }

 private:
  T& get() {
    ASSERT(ok_);
    return value_;
  }
  void take(Result& other) {
    if (ok_)
      new (&value_) T(std::move(other.value_));
    else
      new (&error_) Error(std::move(other.error_));
  }
  void destroy() {
    if (ok_)
      value_.~T();
    else
      error_.~Error();
  }

  union {
    T value_;
    Error error_;
  };
  bool ok_;
};

struct Ok {};
using Status = Result<Ok>;

}  // namespace edgelog

// Hands an error to the caller: TRY(disk.write(...)). A named result is only looked at, and keeps its value.
#define TRY(expression)                                                                              \
  do {                                                                                               \
    if (auto&& tried_ = (expression); !tried_) return static_cast<decltype(tried_)>(tried_).error(); \
  } while (false)

// Gives a result's value, or hands its error to the caller: const auto rows = TAKE(read_rows(path));
// Use it as a whole initializer or statement: GCC may skip destructors when it returns from within a larger expression.
#define TAKE(...)                                                      \
  __extension__({                                                      \
    auto&& taken_ = (__VA_ARGS__);                                     \
    if (!taken_) return static_cast<decltype(taken_)>(taken_).error(); \
    *static_cast<decltype(taken_)>(taken_);                            \
  })
