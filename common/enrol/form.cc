#include "common/enrol/form.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/percent.h"
#include "common/text/strings.h"

namespace edgelog::enrol {
namespace {

bool needs_no_escape(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("-._:/").find(c) != std::string_view::npos;
}

}  // namespace

Form Form::parse(std::string_view text) {
  Form form;
  for (const std::string& field : text::split(text, '&'))
    if (const std::size_t mark = field.find('='); mark != std::string::npos)
      form.add(field.substr(0, mark), text::percent_decoded(std::string_view(field).substr(mark + 1)));
  return form;
}

std::string Form::encode() const {
  std::string out;
  for (const auto& [name, value] : fields_) {
    out.append(out.empty() ? "" : "&").append(name).append("=");
    out += text::percent_encoded(value, needs_no_escape);
  }
  return out;
}

void Form::add(const std::string& name, const std::vector<std::string>& values) {
  for (const std::string& value : values) add(name, value);
}

std::string Form::text(std::string_view name) const {
  for (const auto& [key, value] : fields_)
    if (key == name) return value;
  return {};
}

std::int64_t Form::number(std::string_view name) const { return text::number_in<std::int64_t>(text(name)); }

std::vector<std::string> Form::texts(std::string_view name) const {
  std::vector<std::string> values;
  for (const auto& [key, value] : fields_)
    if (key == name) values.push_back(value);
  return values;
}

}  // namespace edgelog::enrol
