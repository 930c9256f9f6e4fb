#pragma once
// What a destination receives: a message as a webhook's JSON or as a mail. Text that sites and devices wrote stays
// text.
#include "cli/devices/tracker.h"
#include "cli/watch/alerts/ledger.h"

namespace edgelog::cli {

struct Message {
  std::string id;  // a repeated message has the same
  std::string_view type;
  std::string source, title, body;
  News news = {};
};

// `source` names the installation.
Message alert_message(News news, const std::string& source);
Message digest_message(const Digest& digest, const std::string& source, std::int64_t now_ms);
Message test_message(const std::string& source, std::int64_t now_ms);

std::string webhook_json(const Message& message);
// As RFC 5322 has it, in ASCII and with short lines.
std::string mail_text(const Message& message, const std::string& from, const std::vector<std::string>& to,
                      std::int64_t now_ms);

}  // namespace edgelog::cli
