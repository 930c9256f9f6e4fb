#pragma once
// What the log knows of the sites: their reports, orders and labels, and who is online.
#include <map>
#include <optional>
#include <set>
#include <string>

#include "common/fleet/records.h"
#include "common/fleet/stored_download.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/survey.h"

namespace edgelog::ops::cli {

struct SentOrder {
  std::int64_t serial = 0;
  std::string digest;  // of its bundle
  std::string hash;    // of the signed text
  bool allow_loss = false;
};

struct SentUpgrade {
  std::int64_t serial = 0;
  std::string hash;             // of the signed text
  std::string release;          // the hash of the release that it names
  std::string files, download;  // their SHA-256
  std::string base = {};        // of that download
};

// The key `silent/AGENT` has the digest of the files with whose order the site fell silent.
inline constexpr std::string_view silence_prefix = "silent/";

struct KnownSite {
  std::optional<fleet::ReportRecord> record;
  std::optional<SentOrder> order;
  fleet::Labels labels;
  std::optional<SentUpgrade> upgrade = {};
  std::string silent_with = {};  // that digest, unless the site has reported since
};

class SiteLog {
 public:
  explicit SiteLog(Cluster& cluster);
  Status read_on();
  Status refresh_online();

  // Of the last refresh_online().
  const Snapshot& snapshot() const { return snapshot_; }
  const KnownSite& site(const std::string& agent) const;
  const std::map<std::string, KnownSite>& sites() const { return sites_; }
  // By their SHA-256.
  const std::map<std::string, fleet::StoredDownload>& downloads() const { return downloads_; }
  bool is_online(const std::string& agent) const { return online_.contains(agent); }
  // Why the site can be sent nothing, whether it is online or not; empty: it can.
  std::string obstacle(const std::string& agent) const;

 private:
  void add(const EventView& record);

  Cluster& cluster_;
  Follower follower_;
  Survey survey_;
  std::map<std::string, KnownSite> sites_;
  std::map<std::string, fleet::StoredDownload> downloads_;
  std::set<std::string> online_;
  Snapshot snapshot_;
};

}  // namespace edgelog::ops::cli
