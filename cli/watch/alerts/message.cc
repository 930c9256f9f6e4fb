#include "cli/watch/alerts/message.h"

#include <fmt/core.h>

#include "cli/model/document.h"
#include "cli/model/format.h"
#include "common/base/hash.h"
#include "common/text/base64.h"
#include "common/text/iso8601.h"
#include "common/text/utf8.h"

namespace edgelog::cli {
namespace {

constexpr std::int64_t examples_max = 20, ms_per_day = 86'400'000;

// "1 agent offline: ams" for one subject, else the most urgent title and how many more there are.
std::string headline(const std::vector<Alert>& alerts, const std::vector<Finding>& findings) {
  if (alerts.empty()) return plural(std::ssize(findings), "alert");
  if (findings.size() == 1 && !findings[0].subject.empty())
    return fmt::format("{}: {}", alerts[0].title, findings[0].subject.substr(0, 80));
  return alerts[0].title + (alerts.size() > 1 ? " and " + plural(std::ssize(alerts) - 1, "more alert") : "");
}

std::string digest_part(const std::string& heading, std::int64_t count, const std::vector<std::string>& lines,
                        std::string_view filter) {
  if (count == 0) return "";
  std::string text = heading + "\n";
  for (const std::string& line : lines) text += fmt::format("  {}\n", printable(line));
  if (count > std::ssize(lines)) text += fmt::format("  and {} more\n", count_text(count - std::ssize(lines)));
  return text + fmt::format("`edgelog device list --show {}` lists them.\n\n", filter);
}

void put_findings(Document& out, std::string_view name, const std::vector<Finding>& findings) {
  constexpr std::size_t listed_max = 1000;
  out.put(fmt::format("{}_count", name), std::ssize(findings));
  out.put_rows(name, std::span(findings).first(std::min(findings.size(), listed_max)), [&](const Finding& finding) {
    out.put("kind", finding.kind);
    out.put("level", is_critical(finding.kind) ? "critical" : "warning");
    out.put("subject", finding.subject);
    out.put("note", finding.note);
    out.put("since_ms", finding.since_ms);
  });
}

// Chat services read `text` as markup. In a code block, with Slack's escapes, a name mentions nobody and links nowhere.
std::string chat_text(const Message& message) {
  constexpr std::size_t bytes_max = 3500;
  const std::string plain = fmt::format("[{}] {}\n\n{}", message.source, message.title, message.body);
  std::string text = "```\n";
  for (const char c : plain.substr(0, text::valid_utf8(std::string_view(plain).substr(0, bytes_max))))
    text += c == '&' ? "&amp;" : c == '<' ? "&lt;" : c == '>' ? "&gt;" : std::string(1, c == '`' ? '\'' : c);
  return text + (plain.size() > bytes_max ? "…\n```" : "```");
}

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
  constexpr std::string_view months = "JanFebMarAprMayJunJulAugSepOctNovDec";
  const text::Date date = text::date_of(ms / ms_per_day);
  return fmt::format("{} {} {} {} +0000", date.day, months.substr(3 * static_cast<std::size_t>(date.month - 1), 3),
                     date.year, text::format_iso8601(WallMillis{ms}).substr(11, 8));
}

}  // namespace

Message alert_message(News news, const std::string& source) {
  const auto opened = alerts_of(news.opened, examples_max), resolved = alerts_of(news.resolved, examples_max);
  Message message{fmt::format("alerts-{}", news.id), "alerts", source};
  message.title =
      printable(news.opened.empty() ? "Resolved: " + headline(resolved, news.resolved) : headline(opened, news.opened));
  if (!news.opened.empty() && !news.resolved.empty())
    message.title += fmt::format("; {} resolved", count_text(std::ssize(news.resolved)));
  for (const Alert& alert : opened) {
    const std::string since = text::format_iso8601(WallMillis{alert.since_ms});
    message.body +=
        fmt::format("{}: {}, since {} {} UTC\n  {}\n  {}\n\n", alert.critical ? "Critical" : "Warning", alert.title,
                    since.substr(0, 10), since.substr(11, 5), printable(alert.detail), alert.remedy);
  }
  for (const Alert& alert : resolved)
    message.body += fmt::format("Resolved: {}\n  {}\n\n", alert.title, printable(alert.detail));
  message.body += "`edgelog status` shows all that needs attention now.\n";
  message.news = std::move(news);
  return message;
}

Message digest_message(const Digest& digest, const std::string& source, std::int64_t now_ms) {
  return {fmt::format("digest-{}", now_ms / ms_per_day), "digest", source,
          fmt::format("{} silent, {} with a low battery", plural(digest.silent, "device"),
                      count_text(digest.low_batteries)),
          digest_part("Silent:", digest.silent, digest.silent_lines, "silent") +
              digest_part("Low battery:", digest.low_batteries, digest.battery_lines, "battery") +
              "`edgelog device forget SITE/DEVICE` removes a device that is gone for good.\n"};
}

Message test_message(const std::string& source, std::int64_t now_ms) {
  return {fmt::format("test-{}", now_ms), "test", source, "Test message",
          "`edgelog alert test` sent this message. Alerts will arrive the same way.\n"};
}

std::string webhook_json(const Message& message) {
  return document([&](Document& out) {
    out.put("id", message.id);
    out.put("type", message.type);
    out.put("source", message.source);
    out.put("title", message.title);
    out.put("body", message.body);
    out.put("text", chat_text(message));
    put_findings(out, "opened", message.news.opened);
    put_findings(out, "resolved", message.news.resolved);
  });
}

std::string mail_text(const Message& message, const std::string& from, const std::vector<std::string>& to,
                      std::int64_t now_ms) {
  std::string recipients;
  for (const std::string& address : to) recipients += (recipients.empty() ? "" : ",\r\n ") + address;
  return fmt::format(
      "Date: {}\r\nFrom: edgelog <{}>\r\nTo: {}\r\nSubject: {}\r\nMessage-ID: <{}.{:x}{}>\r\n"
      "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\n"
      "Content-Transfer-Encoding: quoted-printable\r\n\r\n{}",
      mail_date(now_ms), from, recipients,
      header_text(printable(fmt::format("[{}] {}", message.source, message.title))), message.id,
      fnv1a(recipients, fnv1a(message.source)), from.substr(from.find('@')), quoted_printable(message.body));
}

}  // namespace edgelog::cli
