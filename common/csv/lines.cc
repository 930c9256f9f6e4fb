#include "common/csv/lines.h"

#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <filesystem>

namespace edgelog::csv {
namespace {

constexpr std::string_view zstd_magic = "\x28\xb5\x2f\xfd";
constexpr std::string_view zip_magic = "PK\x03\x04", old_excel_magic = "\xd0\xcf\x11\xe0";
constexpr std::size_t file_chunk = 64 << 10;
constexpr std::size_t memory_chunk = 4 << 10;  // an archive has hundreds of series

struct GzClose {
  void operator()(gzFile_s* file) const { gzclose(file); }
};
using GzFile = std::unique_ptr<gzFile_s, GzClose>;

// zlib reads what is not gzip as it is.
Result<GzFile> open_gz(const std::string& path) {
  GzFile file(path == "-" ? gzdopen(0, "rb") : gzopen(path.c_str(), "rb"));
  if (!file) return Error{Code::io, "open " + path + ": " + std::strerror(errno)};
  gzbuffer(file.get(), 1u << 17);
  return file;
}

Result<std::size_t> read_some(gzFile_s* file, char* to, std::size_t size, const std::string& path) {
  const int got = gzread(file, to, static_cast<unsigned>(size));
  int code = Z_OK;
  if (got <= 0) {
    const char* why = gzerror(file, &code);
    if (code == Z_BUF_ERROR) return Error{Code::corrupt, "read " + path + ": the compressed file is truncated"};
    if (got < 0) return Error{Code::corrupt, "read " + path + ": " + why};
  }
  return static_cast<std::size_t>(got);
}

Result<std::string> unpack_zstd(const std::string& packed, const std::string& path) {
  const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(), &ZSTD_freeDCtx);
  std::string out, chunk(ZSTD_DStreamOutSize(), '\0');
  ZSTD_inBuffer in{packed.data(), packed.size(), 0};
  std::size_t left = 1;
  while (in.pos < in.size || left != 0) {
    ZSTD_outBuffer to{chunk.data(), chunk.size(), 0};
    const std::size_t before = in.pos;
    left = ZSTD_decompressStream(context.get(), &to, &in);
    if (ZSTD_isError(left)) return Error{Code::corrupt, "read " + path + ": " + ZSTD_getErrorName(left)};
    out.append(chunk.data(), to.pos);
    if (out.size() > archive_bytes_max) return Error{Code::full, "read " + path + ": larger than 1 GiB when unpacked"};
    if (to.pos == 0 && in.pos == before && left != 0)
      return Error{Code::corrupt, "read " + path + ": the compressed file is truncated"};
  }
  return out;
}

Result<std::string> read_all(const std::string& path) {
  auto file = open_gz(path);
  if (!file) return std::move(file).error();
  std::string all;
  for (std::size_t got = 1; got > 0;) {
    const std::size_t at = all.size();
    all.resize(at + (1u << 18));
    const auto read = read_some(file->get(), all.data() + at, 1u << 18, path);
    if (!read) return read.error();
    got = *read;
    all.resize(at + got);
    if (all.size() > archive_bytes_max) return Error{Code::full, "read " + path + ": larger than 1 GiB"};
  }
  return all.starts_with(zstd_magic) ? unpack_zstd(all, path) : Result<std::string>(std::move(all));
}

// POSIX ustar: blocks of 512 bytes, a header before each file, sizes in octal.
Result<std::vector<Member>> members_of(const std::string& tar, const std::string& path) {
  std::vector<Member> members;
  for (std::size_t at = 0; at + 512 <= tar.size() && tar[at] != '\0';) {
    const std::string_view header(tar.data() + at, 512);
    std::size_t size = 0;
    auto digits = header.substr(124, 11);
    digits.remove_prefix(std::min(digits.find_first_not_of(" 0"), digits.size()));
    std::from_chars(digits.data(), digits.data() + digits.size(), size, 8);
    at += 512;
    if (header.substr(257, 5) != "ustar" || size > tar.size() - at)
      return Error{Code::corrupt, "read " + path + ": not a tar archive, or truncated"};
    const std::string name(header.substr(0, std::min<std::size_t>(header.find('\0'), 100)));
    const bool regular = header[156] == '0' || header[156] == '\0';
    if (regular) members.push_back({name.substr(name.rfind('/') + 1), tar.substr(at, size)});
    at += (size + 511) / 512 * 512;
  }
  return members;
}

}  // namespace

struct LineReader::State {
  explicit State(text::Encoding* encoding) : lines(line_bytes_max, encoding) {}

  std::string path;
  GzFile file;  // none: the bytes are in `data`
  std::shared_ptr<const std::string> data;
  std::size_t at = 0;  // in `data`
  std::string chunk;
  text::Lines lines;
  bool ended = false;
  std::uint64_t unended_line = 0;
};

LineReader::LineReader(std::unique_ptr<State> state) : state_(std::move(state)) {}
LineReader::LineReader(LineReader&&) noexcept = default;
LineReader::~LineReader() = default;

LineReader LineReader::over(std::shared_ptr<const std::string> data, text::Encoding* encoding) {
  auto state = std::make_unique<State>(encoding);
  state->data = std::move(data);
  return LineReader(std::move(state));
}

Result<LineReader> LineReader::open(const std::string& path, text::Encoding* encoding) {
  auto file = open_gz(path);
  if (!file) return std::move(file).error();
  std::string start(zstd_magic.size(), '\0');
  const auto got = read_some(file->get(), start.data(), start.size(), path);
  if (!got) return got.error();
  if (start == zstd_magic) {
    auto all = read_all(path);
    if (!all) return std::move(all).error();
    return over(std::make_shared<const std::string>(std::move(*all)), encoding);
  }
  if (start == zip_magic || start == old_excel_magic)
    return Error{Code::invalid, path + ": this is a workbook or an archive; save the sheet as CSV"};
  auto state = std::make_unique<State>(encoding);
  state->path = path;
  state->file = std::move(*file);
  state->chunk.resize(file_chunk);
  state->lines.feed(std::string_view(start).substr(0, *got));
  return LineReader(std::move(state));
}

Result<bool> LineReader::next(text::Line& line) {
  State& s = *state_;
  while (!s.lines.next(line)) {
    if (s.ended) return false;
    std::string_view bytes;
    if (s.file) {
      const auto got = read_some(s.file.get(), s.chunk.data(), s.chunk.size(), s.path);
      if (!got) return got.error();
      bytes = std::string_view(s.chunk).substr(0, *got);
    } else {
      bytes = std::string_view(*s.data).substr(s.at, memory_chunk);
      s.at += bytes.size();
    }
    s.ended = bytes.empty();
    if (s.ended)
      s.lines.end();
    else
      s.lines.feed(bytes);
  }
  if (s.ended) s.unended_line = line.number;  // Any other line is given before the end is known.
  return true;
}

std::uint64_t LineReader::unended_line() const { return state_->unended_line; }

bool LineReader::is_utf16() const { return state_->lines.is_utf16(); }

Result<std::vector<Member>> read_members(const std::string& path) {
  std::vector<Member> members;
  std::error_code error;
  if (std::filesystem::is_directory(path, error)) {
    for (const auto& entry : std::filesystem::directory_iterator(path, error)) {
      if (!entry.is_regular_file()) continue;
      auto data = read_all(entry.path().string());
      if (!data) return std::move(data).error();
      members.push_back({entry.path().filename().string(), std::move(*data)});
    }
    if (error) return Error{Code::io, "read " + path + ": " + error.message()};
  } else {
    auto data = read_all(path);
    if (!data) return std::move(data).error();
    auto found = members_of(*data, path);
    if (!found) return std::move(found).error();
    members = std::move(*found);
  }
  std::sort(members.begin(), members.end(), [](const Member& a, const Member& b) { return a.name < b.name; });
  return members;
}

}  // namespace edgelog::csv
