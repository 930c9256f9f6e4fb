#pragma once
// What a [lake.NAME.catalog] table of the settings says.
#include <optional>
#include <string>

#include "common/config/quantity.h"

namespace edgelog::config {
class Table;
}

namespace edgelog::catalog {

struct Settings {
  config::Endpoint listen;
  std::string url;  // How analysts reach it, without a final slash. If it is empty, the Host header of each request.
  std::string certificate_file, key_file;
  std::string ca_file;       // The private authority of the certificate, which the console hands to analysts.
  std::string tokens_file;   // A catalog for union reads may have none.
  bool serves_files = true;  // Otherwise readers go to the bucket, with keys of their own.

  // `url`, or else the address at which it listens.
  std::string address() const;
};

// Nothing if the table is absent. What is wrong is refused in the table.
std::optional<Settings> read_settings(const config::Table& table, bool union_read = false);

}  // namespace edgelog::catalog
