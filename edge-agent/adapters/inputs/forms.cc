#include "edge-agent/adapters/inputs/forms.h"

#include <algorithm>

#include "common/text/strings.h"
#include "edge-agent/mapping/json_text.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t boundary_bytes_max = 200;

using text::take_until;

std::string normal_token(std::string_view text) { return text::lower_case(trim_payload(text)); }

// The next line that is `delimiter`, possibly with the closing dashes.
std::size_t find_delimiter(std::string_view body, std::string_view delimiter) {
  for (std::size_t at = body.find(delimiter); at != std::string_view::npos; at = body.find(delimiter, at + 1)) {
    const std::string_view after = body.substr(at + delimiter.size(), 2);
    const bool ends = after.empty() || after == "--" || after.find_first_of(json_space) == 0;
    if (ends && (at == 0 || body[at - 1] == '\n')) return at;
  }
  return std::string_view::npos;
}

// Where a header should begin, there is JSON or XML.
bool lacks_empty_line(std::string_view rest) { return rest.substr(0, 1).find_first_of("{[<") == 0; }

BodyPart read_part(std::string_view rest) {
  BodyPart part;
  for (std::string_view line; !lacks_empty_line(rest) && !(line = trim_payload(take_until(rest, '\n'))).empty();) {
    const std::string header = normal_token(take_until(line, ':'));
    if (header == "content-type") part.content_type = trim_payload(line);
    if (header != "content-disposition") continue;
    part.name = header_parameter(line, "name");
    part.filename = header_parameter(line, "filename");
  }
  part.content = rest;
  return part;
}

}  // namespace

std::string media_type(std::string_view header) { return normal_token(take_until(header, ';')); }

std::string_view header_parameter(std::string_view header, std::string_view lower_case_name) {
  take_until(header, ';');
  while (!header.empty()) {
    const std::string name = normal_token(take_until(header, '='));
    header = trim_payload(header);
    const bool quoted = header.starts_with('"');
    if (quoted) header.remove_prefix(1);
    const std::string_view value = quoted ? take_until(header, '"') : trim_payload(take_until(header, ';'));
    if (name == lower_case_name) return value;
    if (quoted) take_until(header, ';');
  }
  return {};
}

std::optional<FormFields> read_form(std::string_view body) {
  FormFields fields;
  while (!body.empty()) {
    std::string_view field = take_until(body, '&');
    if (field.empty()) continue;
    if (fields.size() == form_fields_max) return std::nullopt;
    const std::string_view name = take_until(field, '=');
    fields.emplace_back(text::percent_decoded(name), text::percent_decoded(field));
  }
  return fields;
}

std::optional<std::vector<BodyPart>> read_multipart(std::string_view body, std::string_view boundary) {
  if (boundary.empty() || boundary.size() > boundary_bytes_max) return std::nullopt;
  const std::string delimiter = "--" + std::string(boundary);
  std::vector<BodyPart> parts;
  for (std::size_t at = find_delimiter(body, delimiter);
       at != std::string_view::npos && parts.size() <= form_fields_max;) {
    body.remove_prefix(at + delimiter.size());
    if (body.starts_with("--") || body.find_first_not_of(json_space) == std::string_view::npos) return parts;
    const bool crlf = take_until(body, '\n').ends_with('\r');
    at = find_delimiter(body, delimiter);
    std::string_view part = body.substr(0, at);
    if (part.ends_with('\n')) part.remove_suffix(crlf && part.ends_with("\r\n") ? 2 : 1);
    if (!trim_payload(part).empty()) parts.push_back(read_part(part));  // Hikvision repeats boundaries
  }
  return std::nullopt;
}

}  // namespace edgelog::agent
