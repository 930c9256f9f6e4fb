#include "lake/catalog/survey.h"

#include <fmt/ranges.h>

#include "common/bucket/retrying.h"
#include "common/fleet/records.h"
#include "common/io/loop.h"
#include "common/json/writer.h"
#include "common/rdkafka/follower.h"
#include "common/text/utf8.h"
#include "common/uplink/names.h"
#include "common/worker/wait.h"
#include "lake/catalog/currency.h"
#include "lake/catalog/losses.h"
#include "lake/catalog/service.h"
#include "lake/catalog/sites_table.h"
#include "lake/catalog/unheard_table.h"
#include "lake/iceberg/metadata.h"

namespace edgelog::catalog {
namespace {

struct SurveyClients {
  std::shared_ptr<bucket::Bucket> store;
  std::unique_ptr<rdkafka::KafkaReader> log;
  rdkafka::KafkaClient uncommitted;  // It also sees the events behind another producer's open transaction.
};

Result<SurveyClients> open_survey_clients(const lake::Settings& lake, const rdkafka::KafkaSettings& kafka) {
  const auto store = TAKE(bucket::open(lake.store));
  rdkafka::KafkaSettings own = kafka;  // The reader's other requests queue behind a fetch.
  own.properties.emplace_back("fetch.wait.max.ms", "50");
  own.properties.emplace_back("queued.max.messages.kbytes", "4096");
  auto log = TAKE(rdkafka::KafkaReader::open_alone(own));
  auto uncommitted =
      TAKE(rdkafka::make_client(RD_KAFKA_CONSUMER, kafka, {}, {{"isolation.level", "read_uncommitted"}}, {}));
  return SurveyClients{bucket::with_retries(store), std::move(log), std::move(uncommitted)};
}

struct SurveyedTable {
  std::string topic;
  std::optional<std::string> uuid = {};  // It is empty while there is no table, and unknown before the first look.
  Currency currency = {};
  lake::Totals totals = {};
  WallMillis missing_at = {};
  std::int64_t waiting = 0;  // offsets in the log that it has not reached
  std::optional<lake::Metadata> metadata = {};
  std::string hint = {};
  std::int64_t read_in_round = 0;
};

std::string catalog_json(const std::optional<Settings>& catalog) {
  if (!catalog) return "null";
  const auto authority = read_authority(*catalog);
  return fmt::format(R"({{"url":{},"ca":{}}})", json::quoted(catalog->address()),
                     json::quoted(authority ? *authority : ""));
}

// The order of a round is its proof. The fleet is read first, so the events that it calls acknowledged lie below the
// ends that are asked for next. Its claims are stored when every table has reached those ends.
class Survey {
 public:
  Survey(const lake::Settings& lake, SurveyClients clients, const std::atomic<bool>& stop)
      : lake_(lake),
        clients_(std::move(clients)),
        stop_(stop),
        fleet_(lake.topics),
        losses_(lake.topics),
        sites_(*clients_.store, lake.topics, limits(),
               std::min(Duration{lake.commit_every.value() * 5}, seconds(300))) {
    for (const std::string& topic : lake.topics) tables_.push_back({topic});
  }
  Status usable() const { return clients_.log->usable(); }
  Status run_round();
  std::string json(const std::string& catalog) const;

 private:
  static constexpr Duration stall_max = seconds(5);
  using TakeKeyed = std::function<void(std::string_view key, const rdkafka::Record& record)>;

  Status catch_up(rdkafka::Follower& topic, const TakeKeyed& take);
  bucket::Limits limits() const { return {seconds(30), &stop_}; }
  Status note_reports();
  Status note_claims();
  Status note_gaps();
  bool should_read(const SurveyedTable& table) const;
  Status read_table(SurveyedTable& table);
  Status survey_table(SurveyedTable& table);
  fleet::Claims proved_claims();
  Status store_gaps();
  Status store_sites();

  const lake::Settings& lake_;
  SurveyClients clients_;
  const std::atomic<bool>& stop_;
  fleet::Completeness fleet_;
  Losses losses_;
  UnheardTable unheard_;
  // An agent that a restore has taken from the first two topics still has to hold back complete_until.
  rdkafka::Follower reports_{std::string(fleet::sites_topic), stall_max, [] {}};
  rdkafka::Follower heartbeats_{std::string(uplink::fleet_topic), stall_max, [] {}};
  rdkafka::Follower gaps_{std::string(uplink::gaps_topic), stall_max, [this] { are_gaps_new_ = true; }};
  bool are_gaps_new_ = true;
  bool may_read_gaps_ = true;
  SitesTable sites_;
  std::vector<SurveyedTable> tables_;
  Round round_;
  bool has_lake_ = false, took_over_ = false;
  std::deque<std::pair<std::int64_t, fleet::Claims>> unproved_;  // by the number of their round
  fleet::Claims proved_;
  std::vector<fleet::SiteRow> stored_;
  Instant next_store_{};
};

Status Survey::catch_up(rdkafka::Follower& topic, const TakeKeyed& take) {
  const auto take_keyed = [&](const rdkafka::Record& record) {
    if (record.key && text::is_utf8(*record.key)) take(*record.key, record);
  };
  return topic.read_on(*clients_.log, take_keyed, stop_);
}

Status Survey::note_reports() {
  return catch_up(reports_, [&](std::string_view key, const rdkafka::Record& record) {
    fleet_.take_site_record(key, record.value);
    unheard_.take_site_record(key, record.value.value_or(""));
  });
}

Status Survey::note_claims() {
  TRY(note_reports());
  TRY(catch_up(heartbeats_,
               [&](std::string_view key, const rdkafka::Record& record) { fleet_.take(key, record.value); }));
  TRY(note_reports());  // Now it has each period that those heartbeats rely on.
  TRY(note_gaps());
  if (unproved_.size() == Currency::rounds_max) unproved_.pop_back();
  unproved_.emplace_back(round_.number, fleet_.claims());
  return Ok{};
}

// The gaps are read after the heartbeats, so they include each one that a claim relies on.
Status Survey::note_gaps() {
  Status read = catch_up(gaps_, [&](std::string_view agent, const rdkafka::Record& record) {
    if (std::exchange(are_gaps_new_, false)) losses_.start_again();
    fleet::AgentClaim claim;
    if (const auto known = fleet_.claims().find(agent); known != fleet_.claims().end()) claim.site = known->second.site;
    if (const auto proved = proved_.find(agent); proved != proved_.end()) claim.until = proved->second.until;
    if (record.value) losses_.take(agent, *record.value, WallMillis{record.at_ms}, claim);
  });
  may_read_gaps_ = read || read.error().code != Code::denied;
  losses_.set_unreadable(!may_read_gaps_);
  return may_read_gaps_ ? read : Ok{};
}

// Stores bill each request, so a table is read when a commit is due, and otherwise in every sixth round.
bool Survey::should_read(const SurveyedTable& table) const {
  constexpr std::int64_t rounds_unread_max = 6, backlog_records = 1000;
  if (!table.uuid || (!table.metadata && round_.number <= rounds_unread_max) || table.waiting > backlog_records)
    return true;
  const bool is_starting = !table.metadata || table.currency.reached().number == 0;
  const bool commit_is_due =
      table.waiting > 0 && (is_starting || round_.at >= table.metadata->clock + lake_.commit_every);
  return commit_is_due || round_.number - table.read_in_round >= rounds_unread_max;
}

Status Survey::read_table(SurveyedTable& table) {
  TRY(lake::follow_hint(*clients_.store, lake::topic_prefix(table.topic), table.metadata, table.hint, limits()));
  table.read_in_round = round_.number;
  // A table that was moved away and begins again lacks the events that were proved to be in it.
  if (const std::string uuid = table.metadata ? table.metadata->uuid : ""; table.uuid != uuid) {
    table.uuid = uuid;
    table.currency = {};
    took_over_ = false;
  }
  has_lake_ = has_lake_ || table.metadata;
  table.totals = table.metadata ? table.metadata->totals() : lake::Totals{};
  table.missing_at = table.metadata ? table.metadata->progress.missing_at : WallMillis{};
  return Ok{};
}

Status Survey::survey_table(SurveyedTable& table) {
  if (should_read(table)) TRY(read_table(table));
  Offsets stored, ends;
  if (table.metadata)
    for (const auto& [partition, position] : table.metadata->progress.positions) stored[partition] = position.next;
  const auto places = clients_.log->partitions(table.topic);
  if (!places && places.error().code != Code::not_found) return places.error();
  if (places) {
    const auto found = TAKE(rdkafka::list_offsets(clients_.uncommitted.get(), *places, RD_KAFKA_OFFSET_END, 10'000));
    for (const auto& [place, end] : found) ends[place.partition] = end;
  }
  table.currency.note(round_, stored, ends);
  table.waiting = 0;
  for (const auto& [partition, end] : ends) table.waiting += std::max<std::int64_t>(0, end - stored[partition]);
  return Ok{};
}

// A site that is missing from the table would pass for complete, so every agent is stored, however little is proved.
fleet::Claims Survey::proved_claims() {
  std::int64_t reached = round_.number;
  for (const SurveyedTable& table : tables_) reached = std::min(reached, table.currency.reached().number);
  for (; !unproved_.empty() && unproved_.front().first <= reached; unproved_.pop_front())
    for (const auto& [agent, claim] : unproved_.front().second)
      proved_[agent].until = std::max(proved_[agent].until, claim.until);
  fleet::Claims claims = fleet_.claims();
  for (auto& [agent, claim] : claims) {
    const WallMillis proved = proved_[agent].until;
    if (claim.until > proved) claim.waits_for = "the lake to store its events";
    claim.until = proved;
  }
  return proved_ = claims;
}

Status Survey::store_gaps() {
  for (const SurveyedTable& table : tables_) losses_.note_unread(table.topic, table.missing_at);
  if (!losses_.has_news()) return Ok{};
  TRY(lake::store_gaps({clients_.store.get(), lake::gaps_prefix, limits()}, losses_.rows(), false, io::wall_now()));
  losses_.stored();
  return Ok{};
}

Status Survey::store_sites() {
  if (!has_lake_) return Ok{};  // The writer prepares the folder and checks the bucket first.
  if (!took_over_) {
    std::vector<std::string> uuids;
    for (const SurveyedTable& table : tables_) {
      if (!table.uuid) return Ok{};  // The round reports why.
      uuids.push_back(*table.uuid);
    }
    auto earlier = TAKE(sites_.load(std::move(uuids)));
    proved_ = std::move(earlier);
    took_over_ = true;
    next_store_ = {};
  }
  const fleet::Claims claims = proved_claims();
  if (io::boottime_now() < next_store_) return Ok{};
  const WallMillis since = std::ranges::max_element(tables_, {}, &SurveyedTable::missing_at)->missing_at;
  Status stored = store_gaps();
  if (stored) stored = unheard_.store(*clients_.store, claims, io::wall_now(), limits());
  if (stored) stored = sites_.store(claims, since, io::wall_now());
  if (!stored) return stored.error().code == Code::exists ? Ok{} : stored;  // Another worker was faster.
  stored_ = sites_.rows();
  next_store_ = io::boottime_now() + lake_.commit_every;
  return Ok{};
}

Status Survey::run_round() {
  round_ = {round_.number + 1, io::wall_now()};
  rd_kafka_poll(clients_.uncommitted.get(), 0);
  Status sites = note_claims(), tables = Ok{};
  for (SurveyedTable& table : tables_)
    if (const Status surveyed = survey_table(table); !surveyed) tables = surveyed;
  if (sites) sites = store_sites();
  TRY(tables);
  if (sites && may_read_gaps_) return Ok{};
  if (sites)
    return Error{Code::unsupported,
                 "no month counts as complete, since this user may not read the topic edgelog.gaps; "
                 "give it the role lake again with `edgelog user add`"};
  if (sites.error().code == Code::denied)
    return Error{Code::unsupported,
                 "for complete_until, this user must read the topics edgelog.fleet and edgelog.sites"};
  return Error{Code::io, "complete_until stands still: " + sites.error().what};
}

std::string Survey::json(const std::string& catalog) const {
  constexpr std::size_t slowest_max = 10;
  std::vector<std::string> tables, slowest;
  for (const SurveyedTable& table : tables_)
    tables.push_back(fmt::format(
        R"({{"name":"{}","rows":{},"bytes":{},"files":{},"waiting":{},"current_until_ms":{}}})", table.topic,
        table.totals.rows, table.totals.bytes, table.totals.files, table.waiting, table.currency.reached().at.value()));
  std::vector<fleet::SiteRow> sites(std::min(slowest_max, stored_.size()));
  std::ranges::partial_sort_copy(stored_, sites, {}, &fleet::SiteRow::until, &fleet::SiteRow::until);
  for (const fleet::SiteRow& site : sites)
    slowest.push_back(fmt::format(R"({{"site":{},"complete_until_ms":{},"agent":{},"waits_for":{}}})",
                                  json::quoted(site.site), site.until.value(), json::quoted(site.slowest_agent),
                                  json::quoted(site.waits_for)));
  return fmt::format(
      R"({{"name":"{}","commit_every_ms":{},"catalog":{},"tables":[{}],"sites":{},"slowest_sites":[{}]}})", lake_.name,
      to_millis(lake_.commit_every), catalog, fmt::join(tables, ","), stored_.size(), fmt::join(slowest, ","));
}

}  // namespace

Status survey(const lake::Settings& lake, const std::optional<Settings>& catalog, const rdkafka::KafkaSettings& kafka,
              const std::function<void(std::string)>& publish, connect::Report& report, const std::atomic<bool>& stop) {
  auto clients = TAKE(open_survey_clients(lake, kafka));
  Survey rounds(lake, std::move(clients), stop);
  const Duration pause = std::clamp(Duration{lake.commit_every.value() / 6}, milliseconds(200), seconds(10));
  Status outcome = Ok{};
  for (Instant worked = io::boottime_now(), next{}; !stop; worker::wait_for(std::min(pause, seconds(1)), stop)) {
    TRY(rounds.usable());
    if (io::boottime_now() >= next) {
      outcome = rounds.run_round();
      publish(rounds.json(catalog_json(catalog)));
      next = io::boottime_now() + (outcome ? pause : std::min(pause, seconds(2)));
    }
    // A user with rights to the events alone keeps a lake without the table of sites.
    const bool fine = outcome || outcome.error().code == Code::unsupported;
    if (fine) worked = io::boottime_now();
    report.waiting.set(to_millis(io::boottime_now() - worked) / 1000);
    // A folder that the writer has yet to prepare gets a moment before it counts as a problem.
    if (fine || io::boottime_now() - worked > seconds(10))
      report.state(outcome ? "running" : fine ? "standby" : "waiting", outcome ? "" : outcome.error().what);
  }
  return Ok{};
}

}  // namespace edgelog::catalog
