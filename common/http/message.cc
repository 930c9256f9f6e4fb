#include "common/http/message.h"

#include "common/json/writer.h"

namespace edgelog::http {
namespace {

std::string_view field_or_empty(const Request::Fields& fields, std::string_view name) {
  const auto found = fields.find(name);
  return found == fields.end() ? std::string_view() : found->second;
}

}  // namespace

std::string_view Request::parameter(std::string_view name) const { return field_or_empty(query, name); }

std::string_view Request::header(std::string_view lower_case_name) const {
  return field_or_empty(headers, lower_case_name);
}

Answer error(int status, std::string_view message) {
  std::string body = "{\"error\":";
  json::append_string(body, message);
  return {status, "application/json", body + "}\n"};
}

Answer unavailable(std::string_view message) {
  Answer answer = error(503, message);
  answer.headers.emplace_back("Retry-After", "5");
  return answer;
}

std::string escape_html(std::string_view text) {
  constexpr std::string_view special = "<>&\"'";
  constexpr std::string_view entities[] = {"&lt;", "&gt;", "&amp;", "&quot;", "&#39;"};
  std::string out;
  for (const char c : text) {
    if (const std::size_t index = special.find(c); index != std::string_view::npos)
      out += entities[index];
    else
      out += c;
  }
  return out;
}

}  // namespace edgelog::http
