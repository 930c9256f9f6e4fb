#include "common/http/head.h"

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::http {
namespace {

constexpr std::string_view head_space = " \t";

bool read_head_line(Connection& connection, std::string& line) {
  for (line.clear(); !line.ends_with('\n');) {
    const std::string_view input = connection.peek();
    const std::string_view piece = connection.read(std::min(input.find('\n'), input.size()) + 1);
    if (piece.empty()) return false;
    line += piece;
  }
  line.resize(line.find_last_not_of(" \t\r\n") + 1);
  return true;
}

// Devices put a door's name into a URL as it is: with spaces, # and ?.
std::string with_encoded_target(std::string_view line) {
  const std::size_t begin = line.find(' '), end = line.rfind(' ');
  if (begin == end) return std::string(line);
  const std::size_t query = line.find('?');
  std::string encoded(line.substr(0, begin + 1));
  for (std::size_t at = line.find_first_not_of(' ', begin); at < end; ++at) {
    const char c = line[at];
    if (c == ' ' || c == '#' || (c == '?' && at != query))
      encoded += c == ' ' ? "%20" : c == '#' ? "%23" : "%3F";
    else
      encoded += c;
  }
  return encoded.append(line.substr(end));
}

// RFC 9112, 5.1 and 6.3. A folded line begins with a space, and is refused too (5.2).
Status add_header(std::string_view line, Request::Fields& headers) {
  const std::size_t colon = line.find(':');
  if (colon == std::string_view::npos || line.find_first_of(head_space) < colon)
    return Error{Code::invalid, "expected each header as Name: value, without a space before the colon"};
  const std::string_view value = line.substr(std::min(line.find_first_not_of(head_space, colon + 1), line.size()));
  if (value.empty()) return Ok{};
  const auto& [name, first] = *headers.emplace(text::lower_case(line.substr(0, colon)), value).first;
  if (first != value && (name == "content-length" || name == "transfer-encoding" || name == "x-forwarded-user"))
    return Error{Code::invalid, "the request has two different values of " + name};
  return Ok{};
}

bool is_header(std::string_view line, std::string_view lower_case_name) {
  return line.size() > lower_case_name.size() && line[lower_case_name.size()] == ':' &&
         std::ranges::equal(line.substr(0, lower_case_name.size()), lower_case_name,
                            [](char given, char lower) { return (given | 0x20) == lower; });
}

}  // namespace

bool holds_whole_request(std::string_view input) {
  if (!input.empty() && static_cast<unsigned char>(input.front()) < ' ') return true;
  std::size_t length = 0;
  bool chunked = false;
  while (input.find('\n') != std::string_view::npos) {
    const std::string_view line = text::take_until(input, '\n');
    if (line.find_first_not_of(" \t\r") == std::string_view::npos)
      return chunked ? input.find("\r\n\r\n") != std::string_view::npos : input.size() >= length;
    if (is_header(line, "expect")) return true;
    if (is_header(line, "transfer-encoding")) chunked = text::lower_case(line).find("chunked") != std::string::npos;
    if (!is_header(line, "content-length")) continue;
    length = text::number_in<std::size_t>(line.substr(std::min(line.find_first_of("0123456789"), line.size())));
    if (length > gathered_bytes_max) return true;
  }
  return false;
}

std::string path_of_target(const std::string& target) {
  const std::size_t scheme_end = target.find("://");
  if (target.starts_with('/') || scheme_end == std::string::npos) return target;
  const std::size_t path = target.find('/', scheme_end + 3);
  return path == std::string::npos ? "/" : target.substr(path);
}

Request::Fields parameters_of_query(std::string_view query) {
  Request::Fields parameters;
  while (!query.empty()) {
    std::string_view value = text::take_until(query, '&');
    if (const std::string_view name = text::take_until(value, '='); !name.empty())
      parameters.emplace(text::percent_decoded(name), text::percent_decoded(value));
  }
  return parameters;
}

Result<std::string> read_head(Connection& connection, Request::Fields& headers) {
  std::string first, line;
  for (bool more = read_head_line(connection, first); more && read_head_line(connection, line);) {
    if (line.empty()) return with_encoded_target(first);
    TRY(add_header(line, headers));
  }
  return Error{Code::invalid, "the headers are incomplete, late or too long"};
}

}  // namespace edgelog::http
