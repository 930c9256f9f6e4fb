#include "cli/fleet/download_store.h"

#include <fmt/core.h>

#include "common/release/packing.h"
#include "common/text/strings.h"
#include "common/uplink/download.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/topics.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

constexpr int store_attempts_max = 3;

std::int64_t block_count(const fleet::Download& download) {
  return (download.bytes + uplink::download_block_bytes - 1) / uplink::download_block_bytes;
}

// Returns the offset of the first block, unless another command has written between them.
Result<std::int64_t> write_blocks(Cluster& cluster, const fleet::Download& download, std::string_view bytes) {
  constexpr auto block_bytes = static_cast<std::size_t>(uplink::download_block_bytes);
  Writer writer(cluster, std::string(fleet::releases_topic));
  for (std::int64_t index = 0; index < block_count(download); ++index) {
    const std::string_view rest = bytes.substr(static_cast<std::size_t>(index) * block_bytes);
    TRY(writer.add(PartitionIndex{0}, as_bytes(fleet::block_key(download.sha256, index)),
                   as_bytes(rest.substr(0, block_bytes))));
    show_progress(fmt::format("Storing the download: {} left", size_text(std::ssize(rest))));
  }
  TRY(writer.flush());
  return writer.stored().offset.value() + 1 - block_count(download);
}

}  // namespace

Result<std::optional<std::string>> DownloadStore::read(const fleet::StoredDownload& entry) const {
  const std::string topic(fleet::releases_topic);
  std::optional<std::string> bytes;
  if (!cluster.topic(topic)) return bytes;
  const auto ends = TAKE(offsets_at(cluster, topic, at_end));
  Range range{PartitionIndex{0}, entry.offset, entry.offset + block_count(entry.download)};
  if (ends.empty() || ends.front() < range.to) return bytes;
  bytes.emplace();
  const auto take = [&](const EventView& block) {
    if (block.key() == fleet::block_key(entry.download.sha256, block.offset - entry.offset)) *bytes += block.value();
    return true;
  };
  for (Reader reader(cluster); range.size() > 0;) TRY(reader.read_retrying(topic, range, take));
  if (text::hex(enrol::sha256(*bytes)) != entry.download.sha256) bytes.reset();
  return bytes;
}

Result<std::optional<release::Tree>> DownloadStore::files(const std::string& digest) const {
  for (const auto& [sha256, entry] : log.downloads()) {
    if (entry.files != digest || !entry.download.base.empty()) continue;
    const auto bytes = TAKE(read(entry));
    if (!bytes) continue;
    if (auto tree = release::unpack(*bytes, {}, {digest, entry.files_bytes})) return std::optional(std::move(*tree));
  }
  return std::optional<release::Tree>();
}

Result<PreparedDownload> DownloadStore::prepare(const Archive& archive, const release::Tree& base) const {
  const fleet::Release& wanted = archive.release;
  const std::string base_digest = base.empty() ? "" : release::digest_of(base).sha256;
  for (const auto& [sha256, entry] : log.downloads()) {
    if (entry.files != wanted.sha256 || entry.download.base != base_digest) continue;
    const auto bytes = TAKE(read(entry));
    // Others may write to the log, and sites must not pay for what is not this release.
    if (bytes && release::unpack(*bytes, base, {wanted.sha256, wanted.bytes})) return PreparedDownload{entry};
  }
  show_progress(printable(fmt::format("{} {}", base.empty() ? "Packing" : "Computing a difference to", archive.path)));
  std::string bytes = release::pack(archive.files, base);
  fleet::Download download{text::hex(enrol::sha256(bytes)), std::ssize(bytes), base_digest};
  return PreparedDownload{{std::move(download), wanted.sha256, wanted.bytes}, std::move(bytes)};
}

Status DownloadStore::store(const PreparedDownload& download) const {
  if (download.bytes.empty()) return Ok{};
  TRY(ensure_table(cluster, std::string(fleet::releases_topic)));
  fleet::StoredDownload entry = download.entry;
  for (int attempt = 0; attempt < store_attempts_max; ++attempt) {
    const auto offset = TAKE(write_blocks(cluster, entry.download, download.bytes));
    entry.offset = offset;
    entry.stored_ms = io::wall_now().value();
    const auto stored = TAKE(read(entry));
    if (!stored) continue;
    TableWriter sites(cluster, std::string(fleet::sites_topic));
    sites.put(fleet::download_key(entry.download.sha256), fleet::encode(entry));
    return sites.flush();
  }
  return Error{Code::locked, fmt::format("another command keeps writing to {}; repeat this one when that has ended",
                                         fleet::releases_topic)};
}

// The entry goes last, so that a later command finishes what was interrupted.
Status DownloadStore::remove(const fleet::StoredDownload& entry) const {
  if (cluster.topic(fleet::releases_topic)) {
    TableWriter blocks(cluster, std::string(fleet::releases_topic));
    for (std::int64_t index = 0; index < block_count(entry.download); ++index)
      blocks.put(fleet::block_key(entry.download.sha256, index), std::nullopt);
    TRY(blocks.flush());
  }
  TableWriter sites(cluster, std::string(fleet::sites_topic));
  sites.put(fleet::download_key(entry.download.sha256), std::nullopt);
  return sites.flush();
}

}  // namespace edgelog::ops::cli
