#include "common/text/encoding.h"

#include <iconv.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>

#include "common/text/utf8.h"

namespace edgelog::text {
namespace {

std::string with_replacements(std::string_view bytes) {
  std::string utf8;
  while (true) {
    const std::size_t valid = valid_utf8(bytes);
    utf8 += bytes.substr(0, valid);
    if (valid == bytes.size()) return utf8;
    utf8 += replacement_character;
    bytes.remove_prefix(valid + 1);
  }
}

}  // namespace

const ByteOrderMark* mark_of(std::string_view bytes) {
  const auto* const found =
      std::ranges::find_if(byte_order_marks, [&](const ByteOrderMark& mark) { return bytes.starts_with(mark.bytes); });
  return found == std::end(byte_order_marks) ? nullptr : found;
}

struct Encoding::Converter {
  explicit Converter(iconv_t h) : handle(h) {}
  Converter(const Converter&) = delete;
  Converter& operator=(const Converter&) = delete;
  ~Converter() { iconv_close(handle); }

  // Appends what it can, and returns iconv's error or 0. Null arguments end the stream.
  int convert(char** from, std::size_t* left, std::string& utf8) const {
    std::array<char, 4096> chunk;
    char* to = chunk.data();
    std::size_t room = chunk.size();
    const int error = iconv(handle, from, left, &to, &room) == static_cast<std::size_t>(-1) ? errno : 0;
    utf8.append(chunk.data(), chunk.size() - room);
    return error;
  }

  iconv_t handle;
};

Encoding::Encoding(std::string name, std::unique_ptr<Converter> converter)
    : name_(std::move(name)), converter_(std::move(converter)) {}
Encoding::Encoding(Encoding&&) noexcept = default;
Encoding::~Encoding() = default;

Result<Encoding> Encoding::named(const std::string& name) {
  const auto refuse = [&](const char* why) { return Error{Code::invalid, "encoding \"" + name + "\": " + why}; };
  // A slash would add iconv's own options, such as //IGNORE.
  if (name.empty() || name.find('/') != std::string::npos || name.find('\0') != std::string::npos)
    return refuse("expected a name such as \"windows-1252\"");
  const iconv_t handle = iconv_open("UTF-8", name.c_str());
  // iconv_open's failure is the pointer -1.
  if (reinterpret_cast<std::intptr_t>(handle) == -1) return refuse("this system does not know it");
  Encoding encoding(name, std::make_unique<Converter>(handle));
  constexpr std::string_view zeros("\0\0\0\0", 4);
  std::string units;
  encoding.decode(zeros, true, "?", units);
  encoding.unit_bytes_ = zeros.size() / std::clamp<std::size_t>(units.size(), 1, zeros.size());
  return encoding;
}

std::size_t Encoding::decode(std::string_view piece, bool is_last, std::string_view misfit, std::string& utf8) {
  char* from = const_cast<char*>(piece.data());  // iconv's signature; it does not write there
  std::size_t left = piece.size();
  while (left > 0) {
    const int error = converter_->convert(&from, &left, utf8);
    if (error == 0 || error == E2BIG) continue;
    if (error == EINVAL && !is_last) break;
    const std::size_t skipped = std::min(unit_bytes_, left);
    from += skipped;
    left -= skipped;
    utf8 += misfit;
  }
  if (is_last) converter_->convert(nullptr, nullptr, utf8);
  return piece.size() - left;
}

std::string decode(std::string_view bytes, const std::string& encoding) {
  const ByteOrderMark* const mark = mark_of(bytes);
  if (mark != nullptr) bytes.remove_prefix(mark->bytes.size());
  auto named = Encoding::named(mark != nullptr ? mark->encoding : encoding);
  if (!named) return with_replacements(bytes);
  std::string utf8;
  named->decode(bytes, true, replacement_character, utf8);
  return is_utf8(utf8) ? std::move(utf8) : with_replacements(utf8);  // iconv passes characters above U+10FFFF
}

}  // namespace edgelog::text
