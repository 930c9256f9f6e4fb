#pragma once
// A message in the form that each service takes. Text that sites and devices wrote stays text in all of them: it adds
// no header, mentions nobody and links nowhere.
#include "watch/alerts/message.h"

namespace edgelog::ops::watch {

enum class Format : std::uint8_t { json, slack, mattermost, teams, google_chat, discord, ntfy, alertmanager };
inline constexpr std::string_view format_names[] = {"json",        "slack",   "mattermost", "teams",
                                                    "google-chat", "discord", "ntfy",       "alertmanager"};

struct UrlParts {
  std::string host, path, query = {};
};
// The format of the service that such a URL belongs to; json if it is not a known one.
Format format_of(const UrlParts& url);
// What the service means by 1 in the header Retry-After.
std::int64_t retry_after_unit_ms(Format format, const UrlParts& url);

struct Post {
  std::string body;
  std::vector<std::string> headers{"Content-Type: application/json"};
};
Post post_of(const Message& message, Format format, std::string_view host = "");

// As RFC 5322 has it, in ASCII and with short lines.
std::string mail_text(const Message& message, const std::string& from, const std::vector<std::string>& to);

// The parts that the formats share.
// The title after the installation's name, which people's filters expect first.
std::string subject_of(const Message& message);
std::string body_with_link(const Message& message);
// Alertmanager tells nobody of an alert that has ended before it arrives, or within its group_wait of 30 s.
inline constexpr std::int64_t missed_lifetime_ms = 120'000;
std::string alertmanager_json(const Message& message);

}  // namespace edgelog::ops::watch
