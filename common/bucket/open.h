#pragma once
// The one way from settings to a bucket.
#include <memory>
#include <string>

#include "common/bucket/bucket.h"

namespace edgelog::config {
class Table;
}

namespace edgelog::bucket {

struct Settings {
  std::string url = {};               // "s3://BUCKET/PREFIX", or a folder: "/mnt/history" or "file:///mnt/history".
  std::string endpoint = {};          // "https://host:port". If it is empty, Amazon's address for the region.
  std::string region = "us-east-1";   // It is part of each signature.
  std::string credentials_file = {};  // See credentials.h. It is read again when it changes.
  std::string ca_file = {};           // If it is empty, the system's authorities are trusted.
  // Instead of `credentials_file`: a shell command that prints keys as AWS's credential_process does.
  std::string credentials_command = {};
};

// Reads the six keys from a table, under the names above. What is wrong is refused in the table.
Settings read_settings(const config::Table& table);

bool is_s3(const Settings& settings);

// Fails only if the settings are malformed. It touches neither network nor folder, so a program starts while its
// bucket is away. Keys come from the file or the command, never from the environment or a metadata address.
//
// A folder counts as a bucket once it holds the marker file that prepare() writes. Without it every call fails with
// Kind::missing_bucket, so that a lost mount is never taken for an empty bucket or filled with objects.
Result<std::shared_ptr<Bucket>> open(const Settings& settings);

// Creates a folder and its marker, unless they exist; does nothing for S3. Call it only where an empty bucket is
// plausible: at setup, or while you know of no object.
Answer<Ok> prepare(const Settings& settings);

}  // namespace edgelog::bucket
