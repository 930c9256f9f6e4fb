#include "common/config/quantity.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <fstream>
#include <limits>
#include <utility>

#include "common/text/lines.h"
#include "common/text/numbers.h"
#include "common/text/utf8.h"

namespace edgelog::config {
namespace {

constexpr std::size_t secret_file_bytes_max = 64 << 10;

struct Unit {
  std::string_view name;
  std::int64_t factor;
};
constexpr std::array<Unit, 7> duration_units{{{"d", 86'400'000'000'000},
                                              {"h", 3'600'000'000'000},
                                              {"m", 60'000'000'000},
                                              {"s", 1'000'000'000},
                                              {"ms", 1'000'000},
                                              {"us", 1'000},
                                              {"ns", 1}}};
constexpr std::array<Unit, 5> byte_units{
    {{"TiB", 1LL << 40}, {"GiB", 1LL << 30}, {"MiB", 1LL << 20}, {"KiB", 1LL << 10}, {"B", 1}}};

Error expected(std::string_view what) { return {Code::invalid, std::string(what)}; }

// The number in front, and what follows it.
bool split(std::string_view text, std::int64_t& number, std::string_view& unit) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || number < 0) return false;
  unit = text.substr(static_cast<std::size_t>(end - text.data()));
  return true;
}

template <std::size_t N>
bool scale(std::string_view text, const std::array<Unit, N>& units, std::string_view bare, std::int64_t& out) {
  std::int64_t number = 0;
  std::string_view unit;
  if (!split(text, number, unit)) return false;
  if (unit.empty()) unit = number == 0 ? units.back().name : bare;
  for (const Unit& known : units) {
    if (unit != known.name) continue;
    return !__builtin_mul_overflow(number, known.factor, &out);
  }
  return false;
}

template <std::size_t N>
std::string write(std::int64_t value, const std::array<Unit, N>& units) {
  for (const Unit& unit : units)
    if (value % unit.factor == 0 && value != 0) return fmt::format("{}{}", value / unit.factor, unit.name);
  return "0";
}

}  // namespace

Result<Duration> parse_duration(std::string_view text) {
  std::int64_t value = 0;
  if (!scale(text, duration_units, "", value)) return expected("a duration such as \"250ms\", \"20s\", \"90d\"");
  return Duration{value};
}

Result<ByteSize> parse_bytes(std::string_view text) {
  std::int64_t value = 0;
  if (!scale(text, byte_units, "B", value)) return expected("a size such as 65536, \"64KiB\", \"2GiB\"");
  return ByteSize{value};
}

Result<std::int64_t> parse_integer(std::string_view text) {
  if (const auto value = text::to_number<std::int64_t>(text)) return *value;
  return expected("an integer");
}

Result<double> parse_number(std::string_view text) {
  if (const auto value = text::to_number<double>(text)) return *value;
  return expected("a number");
}

Result<bool> parse_boolean(std::string_view text) {
  if (text == "true") return true;
  if (text == "false") return false;
  return expected("true or false");
}

std::string write_duration(Duration value) { return write(value.value(), duration_units); }
std::string write_bytes(ByteSize value) { return write(value.value(), byte_units); }

std::string write_text(std::string_view value) {
  std::string out = "\"";
  for (const char c : value) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') out += '\\';
    out += byte < ' ' || byte == 0x7f ? fmt::format("\\u{:04x}", byte) : std::string(1, c);
  }
  return out + '"';
}

std::string write_texts(const std::vector<std::string>& values) {
  std::string out;
  for (const std::string& value : values) out += (out.empty() ? "" : ", ") + write_text(value);
  return "[" + out + "]";
}

Result<Endpoint> parse_endpoint(std::string_view text) {
  const auto colon = text.rfind(':');
  if (colon == std::string_view::npos || colon == 0) return expected("host:port");
  auto host = text.substr(0, colon);
  if (host.front() == '[' && host.back() == ']')
    host = host.substr(1, host.size() - 2);
  else if (host.find(':') != std::string_view::npos)
    return expected("host:port, an IPv6 address in brackets");
  auto port = parse_integer(text.substr(colon + 1));
  if (host.empty() || !port || *port < 0 || *port > std::numeric_limits<std::uint16_t>::max())
    return expected("host:port with a port from 0 to 65535");
  return Endpoint{std::string(host), static_cast<std::uint16_t>(*port)};
}

Result<std::string> read_secret(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return Error{Code::io, fmt::format("open {}: {}", path, std::strerror(errno))};
  std::string bytes(secret_file_bytes_max, '\0');
  file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (file.bad()) return Error{Code::io, fmt::format("read {}: {}", path, std::strerror(errno))};
  bytes.resize(static_cast<std::size_t>(file.gcount()));
  text::Lines lines(secret_file_bytes_max);
  lines.feed(bytes);
  lines.end();
  text::Line line;
  if (!lines.next(line) || text::trim_end(line.text).empty())
    return Error{Code::invalid, fmt::format("{}:1: expected a password in the first line", path)};
  if (!line.fault.empty())
    return Error{Code::invalid, fmt::format("{}:1:{}: {}; save the file as UTF-8", path, line.column, line.fault)};
  const std::string_view secret = text::trim_end(line.text);
  if (std::any_of(secret.begin(), secret.end(), [](char c) { return static_cast<unsigned char>(c) < ' '; }))
    return Error{Code::invalid, fmt::format("{}:1: the password has a control character", path)};
  return std::string(secret);
}

}  // namespace edgelog::config
