#pragma once
// Carries reports and answers from the sites to the log, and orders, questions and downloads from the log to the sites.
// It can neither sign nor change any of them. gateway/core/stamps.h and downloads.h decide what is due.
// Owner's thread only.
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "common/fleet/declaration.h"
#include "gateway/bridge/own_topic.h"
#include "gateway/bridge/site_archive.h"
#include "gateway/bridge/uplink.h"
#include "gateway/core/downloads.h"
#include "gateway/core/stamps.h"
#include "gateway/core/suspensions.h"

namespace edgelog::gateway {

struct CourierMetrics {
  Counter report_requests, orders, questions;
};

class Courier {
 public:
  struct Ports {
    client::Client& client;
    Uplink& uplink;
    Timer& timer;
    std::function<WallMillis()> wall;
  };
  struct Named {
    std::string site;
    bool twin = false;
    bool at_start = false;  // the record was in the log when this gateway started
  };
  struct Events {
    std::function<void(std::string_view topic)> needs;  // a topic that does not exist yet
    std::function<void(const std::string& agent, const Named&)> named;
    std::function<void()> changed;  // the deadline may be another
    // `edgelog agent forget` has marked the agent, or the mark is gone.
    std::function<void(const std::string& agent, bool forgotten)> forgotten = [](const std::string&, bool) {};
  };
  Courier(Ports ports, Events events);

  void own(const Shards& shards) { stamps_.own(ports_.timer.now(), shards); }
  // Of an agent of 0.4 or later.
  void heartbeat(const std::string& agent, const UserProperties& properties);
  void offline(const std::string& agent) { stamps_.offline(ports_.timer.now(), agent); }
  // The log's coverage record of this agent is out of date, so its heartbeats prove nothing yet.
  bool awaits_report(const std::string& agent) const;
  void fleet_record_written(const std::string& agent, std::string_view value);
  // Removes the mark of `edgelog agent forget`.
  void unforget(const std::string& agent);
  // False: it is malformed, or of a kind that sites do not send.
  bool document(const std::string& agent, uplink::Carried document, const UserProperties& properties);
  void download_request(const std::string& agent, uplink::DownloadRequest request);

  void tick();
  Instant deadline() const;
  // What the log keeps it from doing; empty: nothing.
  std::string problem() const;
  // The topics that are declared for commands. Null until edgelog.sites has been read to its end.
  using Declarations = std::map<std::string, fleet::Declaration>;
  const Declarations* declarations() const { return caught_up_ ? &declarations_ : nullptr; }
  // The empty one if the log has none.
  fleet::Bookmark bookmark(const std::string& topic) const;
  // Tries once.
  void write_bookmark(const std::string& topic, const fleet::Bookmark& next);
  // When topics were deleted for good, by name.
  const std::map<std::string, WallMillis>& erasures() const { return erasures_; }
  const std::map<std::string, WallMillis>& deletions() const { return deletions_; }
  // Reads edgelog.sites on. erasures_due() lies ahead until that is done, or has taken too long for sites to wait.
  void refresh_erasures();
  Instant erasures_due() const { return sites_.is_refreshing() ? erasures_due_ : Instant{}; }
  // Empty until it has been read.
  const std::string& command_secret() const { return command_secret_; }
  const CourierMetrics& metrics() const { return metrics_; }
  const Downloads& downloads() const { return downloads_; }
  const OwnTopic& sites_topic() const { return sites_; }

 private:
  OwnTopic::Events site_events();
  void site_record(const OwnTopic::Record& record);
  void declaration_record(const std::string& topic, const OwnTopic::Record& record);
  static void deletion_record(const OwnTopic::Record& record, std::map<std::string, WallMillis>& known);
  void bookmark_record(const std::string& topic, const OwnTopic::Record& record);
  void report_read_back(const std::string& agent, const std::string& hash);
  void upgrade_record(const std::string& agent, const OwnTopic::Record& record);
  void epoch_seen(LeaderEpoch epoch);
  void question_record(const OwnTopic::Record& record);
  bool report_came(const std::string& agent, std::string_view report, const UserProperties& properties);
  void write_gap(const std::string& agent, const std::string& gap, std::function<void()> then);
  bool answer_came(const std::string& agent, std::string_view answer);
  bool can_fetch_orders() const;
  void fetch_orders();
  bool take_order(const OwnTopic::Record& record);
  void queue(const std::string& agent, uplink::Carried document);
  void publish();
  void send_parts();

  const Ports ports_;
  const Events events_;
  Stamps stamps_;
  std::unique_ptr<SiteArchive> archive_ = std::make_unique<SiteArchive>();
  Downloads downloads_;
  Suspensions suspensions_;
  OwnTopic sites_, questions_;
  OwnTopic releases_;     // It is never followed, only read where a site needs it.
  int failed_reads_ = 0;  // of that topic, in a row
  bool caught_up_ = false;
  Declarations declarations_;
  std::map<std::string, fleet::Bookmark> bookmarks_;
  std::map<std::string, WallMillis> erasures_, deletions_;
  Instant erasures_due_{};
  std::string command_secret_;
  std::deque<std::pair<std::string, Buffer>> outgoing_;  // with the agent
  std::size_t outgoing_bytes_ = 0;
  std::map<std::string, int> unanswered_;  // how many questions each site was sent and has not answered
  // The reports that this gateway has taken and not read back yet. The claim is made again after each, since the site
  // may have stopped meanwhile.
  struct UnreadReports {
    std::deque<std::string> hashes;  // the oldest first
    std::string fleet_record;        // the last one since, if any
  };
  std::map<std::string, UnreadReports> unread_reports_;  // by agent
  Instant publish_at_{}, fetch_at_{};                    // the second is `never` during a fetch
  CourierMetrics metrics_;
};

}  // namespace edgelog::gateway
