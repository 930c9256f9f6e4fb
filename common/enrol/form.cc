#include "common/enrol/form.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace edgelog::enrol {
namespace {

bool needs_no_escape(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("-._:/").find(c) != std::string_view::npos;
}

std::string unescape(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    unsigned char byte = 0;
    const char* const digits = text.data() + i + 1;
    if (text[i] == '%' && i + 2 < text.size() && std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2) {
      out += static_cast<char>(byte);
      i += 2;
    } else {
      out += text[i] == '+' ? ' ' : text[i];
    }
  }
  return out;
}

}  // namespace

std::vector<std::string> split(std::string_view text, char separator) {
  std::vector<std::string> pieces;
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = std::min(text.find(separator, begin), text.size());
    if (end > begin) pieces.emplace_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  return pieces;
}

Form Form::parse(std::string_view text) {
  Form form;
  for (const std::string& field : split(text, '&'))
    if (const std::size_t mark = field.find('='); mark != std::string::npos)
      form.add(field.substr(0, mark), unescape(std::string_view(field).substr(mark + 1)));
  return form;
}

std::string Form::encode() const {
  std::string out;
  for (const auto& [name, value] : fields_) {
    out.append(out.empty() ? "" : "&").append(name).append("=");
    for (const char c : value) {
      if (needs_no_escape(c))
        out += c;
      else
        out += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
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

std::int64_t Form::number(std::string_view name) const {
  const std::string digits = text(name);
  std::int64_t value = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), value);
  return value;
}

std::vector<std::string> Form::texts(std::string_view name) const {
  std::vector<std::string> values;
  for (const auto& [key, value] : fields_)
    if (key == name) values.push_back(value);
  return values;
}

}  // namespace edgelog::enrol
