#include "cloud-broker/cluster/known_peers.h"

#include <fmt/format.h>

#include <sstream>
#include <utility>

#include "cloud-broker/log/sealed.h"
#include "common/base/log.h"

namespace edgelog::broker::cluster {

namespace {
constexpr std::string_view file_name = "peers", new_name = "peers.new";
constexpr std::size_t bytes_max = 64 << 10;
}  // namespace

// A line each: node, number of the start, directory id, process id. What is malformed is as if it had not been seen.
void KnownPeers::load() {
  const auto bytes = disklog::read_file(disk_, file_name, bytes_max);
  if (!bytes) return;
  std::istringstream lines{std::string(as_text(*bytes))};
  std::int32_t node = 0, start = 0;
  std::string directory, life;
  while (lines >> node >> start >> directory >> life) {
    const auto known_directory = disklog::parse_hex(directory), known_life = disklog::parse_hex(life);
    if (known_directory && known_life) peers_[NodeId{node}] = {*known_directory, *known_life, LeaderEpoch{start}};
  }
}

Status KnownPeers::forget_all(port::Disk& disk) {
  TRY(disk.remove(file_name));
  return disk.sync_directory("");
}

bool KnownPeers::outdated(const Introduction& peer) const {
  const auto found = peers_.find(peer.node);
  if (found == peers_.end() || found->second.life == peer.life) return false;
  if (peer.stage == Stage::empty || peer.observes) return false;  // it copies everything anyway
  return found->second.directory != peer.directory || peer.start <= found->second.start;
}

void KnownPeers::remember(const Introduction& peer) {
  met_.insert(peer.node);
  Known& known = peers_[peer.node];
  if (known.life == peer.life) return;
  known = {peer.directory, peer.life, peer.start};
  again_ = writing_;
  if (!writing_) write();
}

void KnownPeers::write() {
  std::string text;
  for (const auto& [node, known] : peers_)
    text += fmt::format("{} {} {} {}\n", node.value(), known.start.value(), disklog::hex(known.directory),
                        disklog::hex(known.life));
  const auto failed = [this](const Error& error) {
    writing_ = false;
    LOG(warning, "what is known of the other brokers cannot be stored: {}", error.what);
  };
  const auto file = disk_.open(new_name, port::OpenMode::fresh);
  if (!file) return failed(file.error());
  const Bytes all = as_bytes(text);
  const Status written = disk_.write(*file, 0, {&all, 1});
  writing_ = true;
  disk_.sync({*file}, {}, port::Urgency::background,
             [this, failed, written, alive = std::weak_ptr<bool>(alive_)](const Status& synced) {
               if (alive.expired()) return;
               if (!written || !synced) return failed(written ? synced.error() : written.error());
               const Status renamed = disk_.rename(new_name, file_name);
               if (!renamed) return failed(renamed.error());
               disk_.sync({}, {""}, port::Urgency::background, [this, alive](const Status&) {
                 if (alive.expired()) return;
                 writing_ = false;
                 if (std::exchange(again_, false)) write();
               });
             });
  disk_.close(*file);
}

}  // namespace edgelog::broker::cluster
