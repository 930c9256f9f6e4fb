// A message as a mail.
#include <fmt/core.h>

#include "common/base/hash.h"
#include "common/text/base64.h"
#include "common/text/iso8601.h"
#include "common/text/utf8.h"
#include "watch/alerts/formats.h"

namespace edgelog::ops::watch {
namespace {

// RFC 2047.
std::string header_text(std::string_view rest) {
  const bool ascii = std::ranges::all_of(rest, [](char c) { return c >= ' ' && c <= '~'; });
  if (ascii && rest.size() < 900 && rest.find("=?") == std::string_view::npos) return std::string(rest);
  std::string words;
  while (!rest.empty()) {
    const std::size_t size = std::max<std::size_t>(1, text::valid_utf8(rest.substr(0, 39)));
    words +=
        fmt::format("{}=?UTF-8?B?{}?=", words.empty() ? "" : "\r\n ", text::base64(as_bytes(rest.substr(0, size))));
    rest.remove_prefix(size);
  }
  return words;
}

// RFC 2045, section 6.7.
std::string quoted_printable(std::string_view body) {
  std::string text, line;
  for (const char c : body) {
    if (c == '\n') {
      if (line.ends_with(' ')) line.replace(line.size() - 1, 1, "=20");
      text += std::exchange(line, {}) + "\r\n";
      continue;
    }
    if (line.size() > 70) text += std::exchange(line, {}) + "=\r\n";
    line +=
        c >= ' ' && c <= '~' && c != '=' ? std::string(1, c) : fmt::format("={:02X}", static_cast<unsigned char>(c));
  }
  return text + line;
}

std::string mail_date(std::int64_t ms) {
  constexpr std::int64_t ms_per_day = 86'400'000;
  constexpr std::string_view months = "JanFebMarAprMayJunJulAugSepOctNovDec";
  const text::Date date = text::date_of(ms / ms_per_day);
  return fmt::format("{} {} {} {} +0000", date.day, months.substr(3 * static_cast<std::size_t>(date.month - 1), 3),
                     date.year, text::format_iso8601(WallMillis{ms}).substr(11, 8));
}

}  // namespace

std::string mail_text(const Message& message, const std::string& from, const std::vector<std::string>& to) {
  std::string recipients;
  for (const std::string& address : to) recipients += (recipients.empty() ? "" : ",\r\n ") + address;
  return fmt::format(
      "Date: {}\r\nFrom: edgelog <{}>\r\nTo: {}\r\nSubject: {}\r\nMessage-ID: <{}.{:x}{}>\r\n"
      "{}Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\n"
      "Content-Transfer-Encoding: quoted-printable\r\n\r\n{}",
      mail_date(message.sender.now_ms), from, recipients, header_text(subject_of(message)), message.id,
      fnv1a(recipients, fnv1a(message.sender.name)), from.substr(from.find('@')),
      message.alert_class() == AlertClass::danger ? "Importance: high\r\nX-Priority: 1\r\n" : "",
      quoted_printable(body_with_link(message)));
}

}  // namespace edgelog::ops::watch
