#include "cloud-broker/restore/archive.h"

#include <fmt/format.h>

#include <algorithm>
#include <istream>

#include "common/record/compress.h"
#include "common/record/crc32c.h"

namespace edgelog::restore {
namespace {

constexpr std::size_t frame_head_bytes = 9;  // kind, length, and the checksum up to here
constexpr std::uint32_t frame_bytes_max = (1U << 30) + 4096;
constexpr std::string_view uncompressed_first_line = "edgelog backup 1\n";
constexpr std::byte compressed_bit{0x80};  // of a frame's kind

// A live site sends one event in a batch, so most of a log is headers that repeat.
void compress_payload(Buffer& frame) {
  Buffer packed(frame_head_bytes);
  record::Compressor().compress(record::Codec::zstd, Bytes(frame).subspan(frame_head_bytes), packed);
  packed[0] = frame[0] | compressed_bit;
  if (packed.size() < frame.size()) frame = std::move(packed);
}

// It grows with what it gets, so that a wrong length in a short file takes no memory.
std::string read_bytes(std::istream& in, std::size_t count) {
  constexpr std::size_t piece_bytes_max = 8 << 20;
  std::string bytes;
  while (bytes.size() < count && in) {
    const std::size_t had = bytes.size();
    bytes.resize(had + std::min(count - had, piece_bytes_max));
    in.read(bytes.data() + had, static_cast<std::streamsize>(bytes.size() - had));
    bytes.resize(had + static_cast<std::size_t>(in.gcount()));
  }
  return bytes;
}

template <std::size_t kind = 0>
std::optional<Frame> decode_frame(std::size_t wanted, Bytes payload) {
  if constexpr (kind == std::variant_size_v<Frame>) {
    return std::nullopt;
  } else {
    if (wanted != kind) return decode_frame<kind + 1>(wanted, payload);
    std::variant_alternative_t<kind, Frame> frame;
    wire::Decoder decoder(payload, 0, false);
    decltype(frame)::describe(decoder, frame);
    return decoder.ok() && decoder.left() == 0 ? std::optional<Frame>(std::move(frame)) : std::nullopt;
  }
}

class ArchiveReader {
 public:
  ArchiveReader(std::istream& in, const std::string& path) : path_(path), in_(in) {}

  Status read(const VisitFrame& visit) {
    TRY(read_first_line());
    for (bool first = true;; first = false) {
      const auto frame = TAKE(next());
      if (std::holds_alternative<Heading>(frame) != first) return damaged();
      if (std::holds_alternative<ArchiveEnd>(frame)) break;
      TRY(visit(frame, position_));
    }
    if (read_bytes(in_, 1).empty()) return Ok{};
    return Error{Code::corrupt, fmt::format("{}: something was appended to this backup, at byte {}", path_, position_)};
  }

 private:
  Status read_first_line() {
    const std::string line = read_bytes(in_, archive_first_line.size());
    if (in_.bad()) return truncated();
    position_ = std::ssize(line);
    if (line == archive_first_line || line == uncompressed_first_line) return Ok{};
    if (line.empty()) return Error{Code::corrupt, path_ + " is empty"};
    if (archive_first_line.starts_with(line)) return truncated();
    if (line.starts_with(archive_magic))
      return Error{Code::unsupported, path_ + " has a newer format; restore it with the version that wrote it"};
    return Error{Code::corrupt, path_ +
                                    " is not a file of `edgelog backup`. Decompress it first if it is compressed; "
                                    "backup.md says how to restore a tar archive"};
  }

  Result<Frame> next() {
    const std::string head = read_bytes(in_, frame_head_bytes);
    if (head.size() < frame_head_bytes) return truncated();
    const Bytes fields = as_bytes(head);
    checksum_ = record::crc32c(fields.first(5), checksum_);
    const auto size = load_big<std::uint32_t>(fields.data() + 1);
    if (checksum_ != load_big<std::uint32_t>(fields.data() + 5) || size > frame_bytes_max) return damaged();
    body_ = read_bytes(in_, size + sizeof checksum_);
    if (body_.size() < size + sizeof checksum_) return truncated();
    const Bytes payload = as_bytes(body_).first(size);
    checksum_ = record::crc32c(payload, checksum_);
    if (checksum_ != load_big<std::uint32_t>(payload.data() + size)) return damaged();
    const auto codec = (fields[0] & compressed_bit) == compressed_bit ? record::Codec::zstd : record::Codec::none;
    const auto plain = decompressor_.decompress(codec, payload, frame_bytes_max, plain_);
    if (!plain) return damaged();
    auto frame = decode_frame(static_cast<std::size_t>(fields[0] & ~compressed_bit), *plain);
    if (!frame) return damaged();
    position_ += std::ssize(head) + std::ssize(body_);
    return std::move(*frame);
  }

  Error truncated() const {
    if (in_.bad()) return {Code::io, path_ + " cannot be read"};
    return {Code::corrupt, path_ + " is truncated: its end is missing. Copy it again, or take another backup"};
  }
  Error damaged() const {
    return {Code::corrupt, fmt::format("{} is damaged: the frame at byte {} is not as it was written. Copy it again, "
                                       "or take another backup",
                                       path_, position_)};
  }

  const std::string& path_;
  std::istream& in_;
  std::string body_;
  record::Decompressor decompressor_;
  Buffer plain_;
  std::uint32_t checksum_ = 0;
  std::int64_t position_ = 0;
};

}  // namespace

Buffer encode_frame(const Frame& frame, std::uint32_t& checksum) {
  Buffer out(frame_head_bytes);
  wire::Encoder encoder(out, 0, false);
  std::visit([&encoder](const auto& each) { encoder.field(each); }, frame);
  out[0] = static_cast<std::byte>(frame.index());
  if (std::holds_alternative<Batches>(frame)) compress_payload(out);
  store_big(out.data() + 1, static_cast<std::uint32_t>(out.size() - frame_head_bytes));
  checksum = record::crc32c(Bytes(out).first(5), checksum);
  store_big(out.data() + 5, checksum);
  checksum = record::crc32c(Bytes(out).subspan(frame_head_bytes), checksum);
  out.resize(out.size() + sizeof checksum);
  store_big(out.data() + out.size() - sizeof checksum, checksum);
  return out;
}

Status read_archive(std::istream& in, const std::string& path, const VisitFrame& visit) {
  return ArchiveReader(in, path).read(visit);
}

}  // namespace edgelog::restore
