#pragma once
// Appends values in the form of query/cells.h. A std::string calls into the library for each, which took a quarter of
// the time of a question over the lake. One thread.
#include <algorithm>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <utility>
#include <vector>

namespace edgelog::streams {

class ByteWriter {
 public:
  template <class... Values>
  [[gnu::always_inline]] void put(Values... values) {
    char* at = extend((sizeof values + ...));
    ((std::memcpy(at, &values, sizeof values), at += sizeof values), ...);
  }
  void put_bytes(std::string_view bytes) { bytes.copy(extend(bytes.size()), bytes.size()); }
  void put_text(std::string_view text) {
    put(static_cast<std::uint32_t>(text.size()));
    put_bytes(text);
  }

  // What is put between these two becomes one text. The second takes what the first returns.
  std::size_t begin_text() {
    put(std::uint32_t{0});
    return size_;
  }
  void end_text(std::size_t start) {
    const auto length = static_cast<std::uint32_t>(size_ - start);
    std::memcpy(room_.data() + start - sizeof length, &length, sizeof length);
  }

  // It is valid until the next change.
  std::string_view view() const { return {room_.data(), size_}; }
  std::size_t size() const { return size_; }
  void clear() { size_ = 0; }

 private:
  [[gnu::always_inline]] char* extend(std::size_t bytes) {
    if (size_ + bytes > room_.size()) grow(bytes);
    return room_.data() + std::exchange(size_, size_ + bytes);
  }
  // The vector doubles its capacity, of which only the next few pages are touched.
  [[gnu::noinline]] void grow(std::size_t bytes) {
    room_.resize(size_ + bytes + std::clamp<std::size_t>(size_, 128, 8 << 10));
  }

  std::vector<char> room_;
  std::size_t size_ = 0;
};

}  // namespace edgelog::streams
