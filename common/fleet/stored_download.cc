#include "common/fleet/stored_download.h"

#include <fmt/core.h>

#include "common/json/builder.h"
#include "common/json/object.h"

namespace edgelog::fleet {
namespace {

constexpr std::string_view download_prefix = "download/";
constexpr std::int64_t stored_offset_max = std::int64_t{1} << 62;

}  // namespace

std::string encode(const StoredDownload& stored) {
  return json::Builder()
      .integer("v", 1)
      .integer("bytes", stored.download.bytes)
      .text("base", stored.download.base)
      .text("files", stored.files)
      .integer("files_bytes", stored.files_bytes)
      .integer("offset", stored.offset)
      .integer("stored_ms", stored.stored_ms)
      .json();
}

std::optional<StoredDownload> decode_stored_download(std::string_view sha256, std::string_view value) {
  const auto fields = json::Object::parse(value);
  if (!fields || fields->integer("v") != 1) return std::nullopt;
  StoredDownload stored{{std::string(sha256), fields->integer("bytes"), fields->text("base")},
                        fields->text("files"),
                        fields->integer("files_bytes"),
                        fields->integer("offset"),
                        fields->integer("stored_ms")};
  if (!is_release_size(stored.download.bytes) || !is_release_size(stored.files_bytes) || stored.offset < 0 ||
      stored.offset > stored_offset_max)
    return std::nullopt;
  return stored;
}

std::string download_key(std::string_view sha256) { return std::string(download_prefix).append(sha256); }

std::optional<std::string> download_of_key(std::string_view key) {
  if (!key.starts_with(download_prefix) || !is_sha256(key.substr(download_prefix.size()))) return std::nullopt;
  return std::string(key.substr(download_prefix.size()));
}

std::string block_key(std::string_view sha256, std::int64_t index) { return fmt::format("{}/{}", sha256, index); }

}  // namespace edgelog::fleet
