#include "streams/query/flat_json.h"

#include <array>
#include <bit>
#include <cstdint>
#include <cstring>

#include "common/text/numbers.h"

namespace edgelog::streams {
namespace {

class FlatScanner {
 public:
  explicit FlatScanner(std::string_view text) : at_(text.data()), end_(text.data() + text.size()) {}

  bool object(std::vector<json::Field>& members) {
    if (!punctuation('{')) return false;
    for (bool more = true; more; more = punctuation(',')) {
      json::Field& member = members.emplace_back();
      if (!punctuation('"') || !rest_of_string(member.name) || !punctuation(':') || !value(member.value)) return false;
    }
    if (!punctuation('}')) return false;
    skip_spaces();
    return at_ == end_;
  }

 private:
  bool skip(char wanted) {
    if (at_ == end_ || *at_ != wanted) return false;
    ++at_;
    return true;
  }

  void skip_spaces() {
    while (at_ != end_ && (*at_ == ' ' || *at_ == '\n')) ++at_;
  }

  bool punctuation(char wanted) {
    if (skip(wanted)) return true;
    skip_spaces();
    return skip(wanted);
  }

  // Looks at eight bytes at once for a quote, a backslash, a control character or a byte beyond ASCII.
  void skip_plain_words() {
    constexpr std::uint64_t ones = 0x0101010101010101, high_bits = ones * 0x80;
    for (std::uint64_t word = 0; std::endian::native == std::endian::little && end_ - at_ >= 8; at_ += 8) {
      std::memcpy(&word, at_, sizeof word);
      const std::uint64_t special =
          (((word ^ (ones * '"')) - ones) | ((word ^ (ones * '\\')) - ones) | (word - ones * ' ') | word) & high_bits;
      if (special == 0) continue;
      at_ += std::countr_zero(special) / 8;
      return;
    }
  }

  bool rest_of_string(std::string_view& content) {
    const char* const begin = at_;
    skip_plain_words();
    while (at_ != end_ && *at_ != '"' && *at_ != '\\' && static_cast<signed char>(*at_) >= ' ') ++at_;
    content = {begin, at_};
    return skip('"');
  }

  bool digits() {
    const char* const begin = at_;
    while (at_ != end_ && text::is_digit(*at_)) ++at_;
    return at_ != begin;
  }

  bool word(std::string_view wanted) {
    if (!std::string_view(at_, end_).starts_with(wanted)) return false;
    at_ += wanted.size();
    return true;
  }

  // An exponent is left for the caller to stumble over.
  bool number() {
    skip('-');
    return (skip('0') || digits()) && (!skip('.') || digits());
  }

  bool value(json::Value& to) {
    skip_spaces();
    const char* const begin = at_;
    const char first = at_ == end_ ? ' ' : *at_;
    bool good = false;
    if (skip('"')) {
      to.kind = json::Kind::string;
      good = rest_of_string(to.text);
    } else if (first <= '9') {
      to.kind = json::Kind::number;
      good = number();
    } else {
      to.kind = first == 'n' ? json::Kind::null : json::Kind::boolean;
      good = word("true") || word("false") || word("null");
    }
    to.raw = {begin, at_};
    if (to.kind != json::Kind::string) to.text = {begin, at_};
    return good;
  }

  const char* at_;
  const char* const end_;
};

}  // namespace

// Flattened, so that the scanner's position stays in a register.
[[gnu::flatten]] bool read_flat_object(std::string_view text, std::vector<json::Field>& members) {
  return FlatScanner(text).object(members);
}

// Up to 15 digits and a power of ten are both exact as doubles, so one division rounds rightly.
std::optional<double> real_of(std::string_view number) {
  static constexpr std::array<double, 15> powers{1,   1e1, 1e2,  1e3,  1e4,  1e5,  1e6, 1e7,
                                                 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14};
  if (number.size() > powers.size()) return text::to_number<double>(number);
  const bool negative = number.starts_with('-');
  std::int64_t digits = 0;
  std::size_t decimals = 0;
  for (std::size_t i = negative ? 1 : 0; i < number.size(); ++i) {
    if (text::is_digit(number[i]))
      digits = digits * 10 + (number[i] - '0');
    else if (number[i] == '.')
      decimals = number.size() - i - 1;
    else
      return text::to_number<double>(number);
  }
  const double real = static_cast<double>(digits) / powers[decimals];
  return negative ? -real : real;
}

}  // namespace edgelog::streams
