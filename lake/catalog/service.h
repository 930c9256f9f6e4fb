#pragma once
// Runs the catalog of one lake.
#include <atomic>

#include "common/rdkafka/client.h"
#include "connect/port/report.h"
#include "lake/catalog/settings.h"
#include "lake/settings/settings.h"

namespace edgelog::catalog {

// Serves until `stop` is set. The tokens file is read again each second, and while it is unreadable nobody is admitted.
Status serve(const Settings& settings, const lake::Settings& lake, const rdkafka::KafkaSettings& kafka,
             connect::Report& report, const std::atomic<bool>& stop);

// Tries the tokens, the certificate and the authority's file, without taking the catalog's port.
Status check(const Settings& settings);

// The certificates in `ca_file` as PEM, and nothing else of that file; empty without the setting.
Result<std::string> read_authority(const Settings& settings);

}  // namespace edgelog::catalog
