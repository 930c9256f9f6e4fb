#pragma once
// Text files line by line, plain or compressed by gzip or zstd (told by their first bytes), and tar archives.
#include <memory>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/text/lines.h"

namespace edgelog::csv {

inline constexpr std::size_t line_bytes_max = 1u << 20;
inline constexpr std::size_t archive_bytes_max = 1u << 30;

class LineReader {
 public:
  // `encoding`: as text::Lines has it; it outlives this object. The path "-" is standard input.
  static Result<LineReader> open(const std::string& path, text::Encoding* encoding = nullptr);
  // Of bytes that are in memory already.
  static LineReader over(std::shared_ptr<const std::string> data, text::Encoding* encoding = nullptr);
  LineReader(LineReader&&) noexcept;
  ~LineReader();

  // False at the end. The line is valid until the next call. An error is one of the file as a whole: it cannot be read,
  // or its compressed stream breaks off.
  Result<bool> next(text::Line& line);
  bool is_utf16() const;
  // The number of the last line, once it is read, if it has no line end. Otherwise 0.
  std::uint64_t unended_line() const;

 private:
  struct State;
  explicit LineReader(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

struct Member {
  std::string name;  // without folders
  std::string data;
};
// The regular files of a directory or of a tar archive (plain, gzip, zstd), by name.
Result<std::vector<Member>> read_members(const std::string& path);

}  // namespace edgelog::csv
