#pragma once
// Where alerts go: a webhook or a mail server, reached with libcurl. Any thread; each call has its own connection.
#include <functional>

#include "common/config/table.h"
#include "watch/alerts/formats.h"
#include "watch/alerts/retries.h"

namespace edgelog::ops::watch {

struct Destination {
  std::string url, host;
  bool mail = false;
  std::vector<std::string> to;
  std::string from, user, password, ca_file;
  Format format = Format::json;  // of a webhook
  Audience audience = {};
  std::string token_command = {};  // prints what takes the place of the password

  // Without the path, which is often a secret.
  std::string name() const;
  // Mail and chat do, and other webhooks reach programs.
  bool reaches_people() const { return mail || (format != Format::json && format != Format::alertmanager); }
};

// Reads one [[notify]] table. Mistakes are noted in its document.
Destination read_destination(const config::Table& table);
bool is_web_url(const std::string& url);

// A mail goes to the recipients that its server takes, so one closed mailbox does not silence the others.
struct Delivery {
  std::vector<std::string> reached = {};  // the recipients, or the webhook's name
  std::string problem = {};               // about the other recipients; empty: there are none
  std::optional<Refusal> refusal = {};    // nobody has got it
};

// Both wait for at most 20 seconds, and a token_command for 30 more. A mail server that is slower gets a second
// connection, and two minutes. Once it has the whole mail, `handed_over` is called, and it has ten minutes to answer.
Delivery deliver(
    const Destination& destination, const Message& message, const std::function<void()>& handed_over = [] {});
Status ping(const std::string& url);

}  // namespace edgelog::ops::watch
