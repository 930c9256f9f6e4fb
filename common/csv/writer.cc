#include "common/csv/writer.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "common/text/numbers.h"
#include "common/text/utf8.h"

namespace edgelog::csv {
namespace {

// Spreadsheets may drop spaces and quotes in front of a cell, and East Asian ones take the full-width signs too.
bool begins_formula(std::string_view cell) {
  constexpr std::array<std::string_view, 8> signs{"=", "+", "-", "@", "\uff1d", "\uff0b", "\uff0d", "\uff20"};
  cell.remove_prefix(std::min(cell.find_first_not_of(" \""), cell.size()));
  return std::ranges::any_of(signs, [&](std::string_view sign) { return cell.starts_with(sign); });
}

// The "-2]" of a JSON list calls nothing, in whichever cell it lands.
bool begins_plain_number(std::string_view rest) {
  rest = rest.substr(0, rest.find_first_of(",;"));
  return text::is_json_number(rest.substr(0, rest.find_last_not_of("]}") + 1));
}

bool is_tab_or_break(char c) { return c == '\t' || c == '\r' || c == '\n'; }

std::string with_visible_bytes(std::string_view value) {
  std::string out;
  for (std::size_t at = 0, valid_until = 0; at < value.size(); ++at) {
    if (at >= valid_until) valid_until = at + text::valid_utf8(value.substr(at));
    const auto byte = static_cast<unsigned char>(value[at]);
    const bool is_control = (byte < ' ' && !is_tab_or_break(value[at])) || byte == 0x7f;
    if (at < valid_until && !is_control)
      out += value[at];
    else
      out += fmt::format("\\x{:02x}", byte);
  }
  return out;
}

}  // namespace

void Writer::begin_cell() {
  if (std::exchange(row_begun_, true)) out_ += separator_;
}

Writer& Writer::text(std::string_view value) {
  begin_cell();
  const std::string visible = with_visible_bytes(value);
  const bool quoted = visible.find_first_of("\",;\t\r\n") != std::string::npos;
  const bool is_json = visible.starts_with('[') || visible.starts_with('{');
  if (quoted) out_ += '"';
  if ((begins_formula(visible) && !edgelog::text::is_json_number(visible)) ||
      (!visible.empty() && is_tab_or_break(visible.front())))
    out_ += '\'';
  for (std::string_view rest = visible; !rest.empty();) {
    const char c = rest.front();
    rest.remove_prefix(1);
    out_.append(c == '"' ? 2 : 1, c);
    const bool may_end_cell = is_tab_or_break(c) || c == (separator_ == ';' ? ',' : ';');
    if (may_end_cell && begins_formula(rest) && !(c == ',' && is_json && begins_plain_number(rest))) out_ += '\'';
  }
  if (quoted) out_ += '"';
  return *this;
}

Writer& Writer::number(std::string_view value) {
  if (!edgelog::text::is_json_number(value)) return text(value);
  begin_cell();
  for (const char c : value) out_ += c == '.' && separator_ == ';' ? ',' : c;
  return *this;
}

void Writer::end_row() {
  out_ += "\r\n";
  row_begun_ = false;
}

}  // namespace edgelog::csv
