#pragma once
// Takes HTML forms and multipart bodies apart. cpp-httplib's own readers stop at 8 KiB of form, merge repeated fields,
// and refuse parts without a name, which cameras send. Pure.
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace edgelog::agent {

inline constexpr std::size_t form_fields_max = 1024;

// "multipart/form-data" of "Multipart/Form-Data; boundary=x".
std::string media_type(std::string_view header);
// A parameter of such a header, without quotes; empty if absent.
std::string_view header_parameter(std::string_view header, std::string_view lower_case_name);

using FormFields = std::vector<std::pair<std::string, std::string>>;
// application/x-www-form-urlencoded. Nothing: too many fields.
std::optional<FormFields> read_form(std::string_view body);

struct BodyPart {
  std::string_view name, filename, content_type, content;
};
// RFC 2046 section 5.1.1; lines may end in LF alone. Nothing: malformed, cut off, or too many parts.
std::optional<std::vector<BodyPart>> read_multipart(std::string_view body, std::string_view boundary);

}  // namespace edgelog::agent
