#include "common/http/body.h"

#include <zlib.h>

#include <algorithm>
#include <charconv>
#include <string>
#include <utility>

#include "common/base/assert.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::http {
namespace {

constexpr std::size_t chunk_line_bytes_max = 4096, inflate_step_bytes = 16 << 10;
constexpr int gzip_or_zlib_window = 32 + MAX_WBITS;

// No compressor begins a raw stream with gzip's first byte, or with zlib's method in the lower half of it.
bool begins_wrapper(char first) { return first == '\x1f' || (first & 0x0f) == Z_DEFLATED; }

class Inflater {
 public:
  explicit Inflater(bool may_be_raw) : may_be_raw_(may_be_raw) {
    ASSERT(inflateInit2(&stream_, gzip_or_zlib_window) == Z_OK);
  }
  ~Inflater() { inflateEnd(&stream_); }
  Inflater(const Inflater&) = delete;
  Inflater& operator=(const Inflater&) = delete;

  bool feed(std::string_view piece, const BodySink& sink) {
    if (std::exchange(may_be_raw_, false) && !begins_wrapper(piece.front())) inflateReset2(&stream_, -MAX_WBITS);
    stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(piece.data()));
    stream_.avail_in = static_cast<uInt>(piece.size());
    do {
      if (complete_) inflateReset(&stream_);  // another member follows (RFC 1952, 2.2)
      stream_.next_out = reinterpret_cast<Bytef*>(plain_.data());
      stream_.avail_out = static_cast<uInt>(plain_.size());
      const int result = inflate(&stream_, Z_NO_FLUSH);
      complete_ = result == Z_STREAM_END;
      if (!complete_ && result != Z_OK && result != Z_BUF_ERROR) return false;
      if (!sink({plain_.data(), plain_.size() - stream_.avail_out})) return false;
    } while (stream_.avail_in > 0 || (stream_.avail_out == 0 && !complete_));
    return true;
  }
  bool complete() const { return complete_; }

 private:
  z_stream stream_{};
  std::string plain_ = std::string(inflate_step_bytes, '\0');
  bool may_be_raw_, complete_ = false;
};

bool looks_like_text(std::string_view bytes) {
  return std::ranges::all_of(
      bytes, [](char c) { return static_cast<unsigned char>(c) >= ' ' || c == '\t' || c == '\r' || c == '\n'; });
}

// A short deflate stream that is cut off often has no control character either. But it is no UTF-8, and does not
// begin as JSON, XML or multipart in another encoding does.
bool looks_like_document(std::string_view bytes) {
  bytes.remove_prefix(std::min(bytes.find_first_not_of(" \t\r\n"), bytes.size()));
  return text::is_utf8(bytes) || bytes.find_first_of("{[<") == 0 || bytes.starts_with("--");
}

// Decodes a body that is marked as compressed. Some door terminals mark plain bodies so, and a raw deflate stream may
// begin with any letter. So a body counts as plain if it begins with text, and its first kilobyte does not inflate.
class MarkedBody {
 public:
  MarkedBody(bool may_be_raw, const BodySink& sink) : may_be_raw_(may_be_raw), sink_(sink) {}

  bool feed(std::string_view piece) {
    if (decided_) return pass(piece);
    beginning_ += piece;
    return beginning_.size() < probe_bytes || decide();
  }
  // True if the body was whole.
  bool finish() { return (decided_ || decide()) && (!inflater_ || inflater_->complete()); }

 private:
  static constexpr std::size_t probe_bytes = 1024, text_bytes = 32;

  bool is_plain() const {
    const std::string_view probe = std::string_view(beginning_).substr(0, probe_bytes);
    if (probe.empty() || !looks_like_text(probe.substr(0, text_bytes))) return false;
    Inflater trial(may_be_raw_);
    if (!trial.feed(probe, [](std::string_view) { return true; })) return true;
    return !trial.complete() && looks_like_text(probe) && (probe.size() == probe_bytes || looks_like_document(probe));
  }
  bool decide() {
    decided_ = true;
    if (!is_plain()) inflater_.emplace(may_be_raw_);
    return beginning_.empty() || pass(beginning_);
  }
  bool pass(std::string_view piece) { return inflater_ ? inflater_->feed(piece, sink_) : sink_(piece); }

  bool may_be_raw_, decided_ = false;
  const BodySink& sink_;
  std::string beginning_;
  std::optional<Inflater> inflater_;
};

bool read_exactly(Connection& connection, std::size_t bytes, const BodySink& sink) {
  while (bytes > 0) {
    const std::string_view piece = connection.read(bytes);
    if (piece.empty() || !sink(piece)) return false;
    bytes -= piece.size();
  }
  return true;
}

bool read_chunk_line(Connection& connection, std::string& line) {
  for (line.clear(); !line.ends_with('\n');) {
    const std::string_view next = connection.read(1);
    if (next.empty() || line.size() == chunk_line_bytes_max) return false;
    line += next;
  }
  if (!line.ends_with("\r\n")) return false;
  line.resize(line.size() - 2);
  return true;
}

// RFC 9112, 7.1. Extensions and trailers are skipped.
bool read_chunks(Connection& connection, const BodySink& sink) {
  std::string line;
  for (std::size_t bytes = 0;;) {
    if (!read_chunk_line(connection, line)) return false;
    const auto [end, failure] = std::from_chars(line.data(), line.data() + line.size(), bytes, 16);
    if (failure != std::errc{} || (*end != '\0' && *end != ';' && *end != ' ' && *end != '\t')) return false;
    if (bytes == 0) break;
    if (!read_exactly(connection, bytes, sink) || !read_chunk_line(connection, line) || !line.empty()) return false;
  }
  while (read_chunk_line(connection, line))
    if (line.empty()) return true;
  return false;
}

}  // namespace

std::optional<Answer> find_body_format(const Request& request, BodyFormat& format) {
  const std::string length(request.header("content-length"));
  if (length.find_first_not_of("0123456789") != std::string::npos) return error(400, "Content-Length is no number");
  const std::string transfer = text::lower_case(request.header("transfer-encoding"));
  const std::string coding = text::lower_case(request.header("content-encoding"));
  format.length = std::strtoul(length.c_str(), nullptr, 10);
  format.chunked = transfer == "chunked";
  format.compressed = coding == "gzip" || coding == "x-gzip" || coding == "deflate";
  format.may_be_raw = coding == "deflate";
  if (!format.chunked && !transfer.empty() && transfer != "identity")
    return error(400, "expected Transfer-Encoding: chunked, or none");
  // Some clients name their charset here.
  if (!format.compressed && !coding.empty() && coding != "identity" && !coding.starts_with("utf"))
    return error(415, "expected Content-Encoding: gzip, deflate, or none");
  return std::nullopt;
}

bool read_body(Connection& connection, BodyFormat format, const BodySink& sink) {
  const auto read_into = [&](const BodySink& next) {
    return format.chunked ? read_chunks(connection, next) : read_exactly(connection, format.length, next);
  };
  if (!format.compressed) return read_into(sink);
  MarkedBody body(format.may_be_raw, sink);
  return read_into([&](std::string_view piece) { return body.feed(piece); }) && body.finish();
}

}  // namespace edgelog::http
