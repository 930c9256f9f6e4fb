#pragma once
// Where alerts go: a webhook or a mail server, reached with libcurl. Any thread; each call has its own connection.
#include "cli/alerts/message.h"
#include "common/config/table.h"

namespace edgelog::cli {

struct Destination {
  std::string url, host;
  bool mail = false;
  std::vector<std::string> to;
  std::string from, user, password, ca_file;

  // Without the path, which is often a secret.
  std::string name() const;
  // Stays the same across restarts and servers.
  std::string id() const;
};

// Reads one [[notify]] table. Mistakes are noted in its document.
Destination read_destination(const config::Table& table);
bool is_web_url(const std::string& url);

// Both wait for at most 20 seconds.
Status deliver(const Destination& destination, const Message& message);
Status ping(const std::string& url);

}  // namespace edgelog::cli
