#pragma once
// Answers the sites' requests for parts of their downloads, in the order of their arrival and at a limited rate. A site
// gets only the download that its upgrade order in the log names. Nothing here must survive, because sites repeat what
// is not answered. Pure.
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "common/base/ids.h"
#include "common/base/metrics.h"
#include "common/fleet/stored_download.h"
#include "common/uplink/download.h"

namespace edgelog::gateway {

class Downloads {
 public:
  struct Ordered {
    std::string hash;      // of the signed order
    std::string download;  // its SHA-256
  };
  // Records of edgelog.sites; nothing for one that removes its key.
  void ordered(const std::string& agent, std::optional<Ordered> order);
  void stored(const std::string& sha256, std::optional<fleet::StoredDownload> download);
  // That topic has been read to its end, which happens about once a second.
  void caught_up(Instant now);
  void forget_log();

  // It replaces the site's earlier request, and keeps that one's turn.
  void requested(Instant now, const std::string& agent, uplink::DownloadRequest request);

  // Publishes to the agent's topic for answers. False: there is no room now.
  using Publish = std::function<bool(const std::string& agent, Bytes payload)>;
  // Returns the offset of edgelog.releases to fetch from, if the next answer needs a block. fetched() must follow.
  std::optional<Offset> send(Instant now, const Publish& publish);
  Instant send_due() const { return turns_.empty() || fetching_ ? never : send_at_; }
  void block(std::string_view key, std::string_view bytes);
  // `passed`: the log has shown what is at that offset.
  void fetched(Instant now, bool passed);

  // No site has asked for a minute.
  bool is_idle(Instant now) const;
  const Counter& bytes_sent() const { return bytes_sent_; }

 private:
  struct Open {
    uplink::DownloadRequest request;
    Instant since;
    bool settled = false;  // the log has been read to its end since, so an unknown order is not just new
    std::string lost_block = {};
    int reads = 0;  // of the log to its end, while it was doubted
  };
  struct Needed {
    std::string key;
    Offset offset;
  };
  // Nothing if the log has no such bytes.
  std::optional<Needed> block_for(const Ordered& order, const Open& open) const;
  void end_turn();

  std::map<std::string, Ordered> orders_;                // by agent
  std::map<std::string, fleet::StoredDownload> stored_;  // by SHA-256
  std::map<std::string, Open> open_;                     // by agent; each is in `turns_` or in `doubted_`
  std::deque<std::string> turns_;
  std::set<std::string> doubted_;
  std::map<std::string, std::string, std::less<>> blocks_;  // by key, which says what a block holds
  std::deque<std::string> block_ages_;
  std::optional<std::string> fetching_;  // the key of the block that the first turn waits for
  Instant send_at_{}, round_end_{}, requested_at_{};
  std::size_t round_bytes_ = 0;
  Counter bytes_sent_;
};

}  // namespace edgelog::gateway
