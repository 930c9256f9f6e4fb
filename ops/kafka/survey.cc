#include "ops/kafka/survey.h"

#include <fmt/core.h>

#include "common/fleet/declaration.h"
#include "common/uplink/names.h"
#include "common/wire/metadata.h"
#include "ops/kafka/brokers.h"
#include "ops/kafka/polled_topics.h"
#include "ops/kafka/replay_ledger.h"
#include "ops/kafka/sites.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops {
namespace {

constexpr Duration service_bucket_wait = milliseconds(300);
// Enough for an election, and short enough for `edgelog status` to name an outage soon.
constexpr Duration leader_wait_max = seconds(5);

bool is_loss_topic(const std::string& name) {
  return name == uplink::gaps_topic || name == workers_topic || is_dead_letter_topic(name);
}

bool is_surveyed(const std::string& name, const SurveyParts& parts) {
  return name == uplink::fleet_topic || name == watch_topic || name == fleet::sites_topic || name == alerts_topic ||
         (parts.losses && is_loss_topic(name));
}

// A topic has no leader for a moment when another program has just created it, or when a broker has just stopped.
Status await_surveyed_leaders(Cluster& cluster, const SurveyParts& parts) {
  const Instant deadline = io::boottime_now() + std::min(cluster.options().timeout, leader_wait_max);
  while (true) {
    std::vector<Topic> topics;
    for (const Topic& topic : cluster.topics())
      if ((parts.fleet && is_surveyed(topic.name, parts)) || (parts.workers && is_worker_topic(topic.name)))
        topics.push_back(topic);
    add_offsets(cluster, topics);
    const bool led = std::ranges::all_of(topics, [](const Topic& each) { return each.sum(&Partition::offline) == 0; });
    if (led || io::boottime_now() >= deadline) return Ok{};
    cluster.pause(milliseconds(100));
    TRY(cluster.refresh());
  }
}

// Brokers leave out of their listings what a login may not see. That must not pass for an empty fleet.
Status check_visible(Cluster& cluster, const std::string& topic) {
  if (cluster.topic(topic)) return Ok{};
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.topics.emplace().push_back({{}, topic});
  const auto response = TAKE(cluster.ask<wire::MetadataResponse>(Cluster::any_node, request));
  for (const auto& told : response.topics)
    if (told.error_code == wire::ErrorCode::topic_authorization_failed) return check(told.error_code, "topic " + topic);
  return Ok{};
}

}  // namespace

Survey::Survey(Cluster& cluster, SurveyParts parts, Progress progress)
    : cluster_(cluster),
      parts_(parts),
      topics_(std::make_shared<PolledTopics>(cluster, PolledTopics::Options{.retention = parts.sizes})),
      progress_(std::move(progress)) {}

Result<Snapshot> Survey::take() {
  if (const Status reached = topics_->refresh(); !reached) {
    workers_.note_outage();
    return reached.error();
  }
  if ((parts_.fleet || parts_.workers) && parts_.waits) TRY(await_surveyed_leaders(cluster_, parts_));
  if (parts_.fleet) TRY(check_visible(cluster_, std::string(uplink::fleet_topic)));
  Snapshot snapshot{.cluster_id = cluster_.id()};
  if (parts_.groups)
    if (const Status read = read_groups(cluster_, snapshot.groups); !read)
      snapshot.unreadable.push_back("consumer groups: " + read.error().what);
  snapshot.had_gateways = had_gateways_;
  had_gateways_ = had_gateways_ || std::ranges::any_of(snapshot.groups, &Group::of_gateways);
  snapshot.at_ms = io::wall_now().value();
  topics_->poll();
  snapshot.topics = topics_->all();
  const bool awaits_lag = parts_.waits && parts_.time_lag;
  const Duration lag_wait = awaits_lag ? cluster_.options().timeout : service_bucket_wait;
  const Status measured = lag_.measure(snapshot.groups, snapshot.topics, snapshot.at_ms, io::boottime_now() + lag_wait);
  if (!measured && awaits_lag) snapshot.unreadable.push_back("lag in time: " + measured.error().what);
  retries_ = parts_.waits && (measured || !awaits_lag);
  if (!retries_) reader_.wait_for_bucket_until(io::boottime_now() + service_bucket_wait);
  if (parts_.fleet) read_fleet(snapshot);
  if (parts_.workers) workers_.read_on(snapshot);
  if (!parts_.sizes) return snapshot;
  snapshot.nodes = add_sizes(cluster_, snapshot.topics);
  // Apache Kafka and earlier versions do not tell them.
  std::ignore = add_broker_states(cluster_, snapshot.nodes, snapshot.topics);
  if (!snapshot.unreadable.empty() || !std::ranges::all_of(snapshot.nodes, &Node::online)) topics_->forget();
  if (std::ranges::none_of(snapshot.nodes, &Node::online))
    return Error{Code::timeout, fmt::format("no broker answers at its advertised address, such as {}",
                                            address_text(cluster_.brokers().begin()->second))};
  if (parts_.fleet) look_for_unmarked_viewers(snapshot);
  return snapshot;
}

// Only version 0.5 has added such viewers, so the question ends with its first no.
void Survey::look_for_unmarked_viewers(Snapshot& snapshot) {
  if (has_unmarked_viewers_.value_or(true))
    if (const auto found = has_only_unmarked_viewers(cluster_)) has_unmarked_viewers_ = *found;
  snapshot.has_unmarked_viewers = has_unmarked_viewers_.value_or(false);
}

// A tally cannot take one letter back, so the letters are counted again.
void Survey::forget_replayed_letters(Snapshot& snapshot) {
  const auto is_for_letters = [](const Topic& topic) { return is_dead_letter_topic(topic.name); };
  if (!parts_.losses || std::ranges::none_of(snapshot.topics, is_for_letters)) return;
  const auto is_out_of_reach = [](const Topic& topic) {
    return (topic.name == undone_topic || topic.name == workers_topic) && topic.sum(&Partition::offline) > 0;
  };
  if (std::ranges::any_of(snapshot.topics, is_out_of_reach)) return;
  if (!replays_) replays_ = std::make_shared<ReplayLedger>(cluster_);
  const auto has_news = replays_->read_on();
  if (!has_news && has_news.error().code != Code::denied) snapshot.unreadable.push_back(has_news.error().what);
  if (!has_news || !*has_news) return;
  for (const Topic& topic : snapshot.topics)
    if (is_dead_letter_topic(topic.name) && followed_.erase(topic.name) > 0) {
      losses_.forget(topic.name);
      caught_up_ = false;
    }
}

bool Survey::is_settled(const std::string& topic, const EventView& record) {
  if (topic == uplink::gaps_topic) return deleted_topics_.explains(json_, record);
  return replays_ && is_dead_letter_topic(topic) && replays_->is_replayed(topic, record);
}

void Survey::read_fleet(Snapshot& snapshot) {
  forget_replaced(snapshot.topics);
  forget_replayed_letters(snapshot);
  bool complete = true, knows_sites = true, has_read_alerts = true;
  // A move removes the agent's labels before it names the new site. Reading edgelog.watch before edgelog.sites never
  // pairs the new site with the old labels.
  for (auto next = snapshot.topics.rbegin(); next != snapshot.topics.rend(); ++next) {
    const Topic& topic = *next;
    if (!is_surveyed(topic.name, parts_)) continue;
    const bool fleet = topic.name == uplink::fleet_topic, watch = topic.name == watch_topic;
    const bool sites = topic.name == fleet::sites_topic, alerts = topic.name == alerts_topic;
    const bool losses = is_loss_topic(topic.name);
    const Status read = read_on(topic, [&](const EventView& record) {
      if (watch) site_register_.add(json_, record);
      if (sites) note_declaration(record);
      if (sites) deleted_topics_.add(record);
      if (losses && is_settled(topic.name, record)) return true;
      if (alerts && record.key() == SiteRegister::mark_key) has_copied_mark_ = record.record.value.has_value();
      if (fleet)
        fleet_.add(record);
      else if (sites)
        healths_.add(record);
      else if (watch)
        watched_.add(record);
      else if (alerts)
        alerts_.add(record);
      else  // a site that returns after a week reports old losses, which are news all the same
        losses_.add(topic.name, record, caught_up_ ? snapshot.at_ms : std::min(record.time_ms, snapshot.at_ms),
                    &site_register_);
      return true;
    });
    if (!read) snapshot.unreadable.push_back(read.error().what);
    if (!read && losses) ++snapshot.unreadable_losses;
    complete = complete && read;
    knows_sites = knows_sites && (read || !(fleet || sites || watch));
    has_read_alerts = has_read_alerts && (read || !alerts);
  }
  caught_up_ = caught_up_ || complete;
  snapshot.agents = fleet_.agents(snapshot.at_ms);
  healths_.attach(snapshot.agents);
  snapshot.backups = healths_.backups();
  attribute_register(snapshot, knows_sites, has_read_alerts);
  snapshot.losses = losses_.all(&site_register_);
  alerts_.mark_acknowledged(snapshot.losses);
  snapshot.command_topics = command_topics_;
  attribute_losses(snapshot);
  snapshot.watch = watched_.state();
  snapshot.sites = watched_.sites(snapshot.agents);
  snapshot.alarms = alerts_.alarms();
  snapshot.has_read_alarms = has_read_alerts;
  snapshot.notices = alerts_.history();
  snapshot.mutes = alerts_.mutes(snapshot.at_ms);
  attribute_sites(snapshot);
}

void Survey::note_declaration(const EventView& record) {
  constexpr std::size_t command_topics_max = 1000;
  const auto topic = fleet::declared_topic(record.key());
  if (!topic) return;
  command_topics_.erase(*topic);
  if (command_topics_.size() < command_topics_max && fleet::decode_declaration(record.value()))
    command_topics_.insert(*topic);
}

// A missing register begins only if it is certain that there has never been one.
void Survey::attribute_register(Snapshot& snapshot, bool complete, bool has_read_alerts) {
  SiteRegister sites = site_register_;
  healths_.attach(sites);
  if (has_copied_mark_) {
    sites.set_trace(SiteRegister::Trace::copied_mark);
  } else if (complete && !sites.has_begun()) {
    const auto has_viewer = has_viewer_of_sites(cluster_);
    if (!has_viewer) snapshot.unreadable.push_back(has_viewer.error().what);
    // Like a viewer of sites, a topic for commands is only added once there is a register.
    if ((has_viewer && *has_viewer) || !command_topics_.empty()) sites.set_trace(SiteRegister::Trace::viewer);
    complete = has_viewer && has_read_alerts;
  }
  attribute_buildings(snapshot, std::move(sites), complete);
}

// A topic that was deleted, created again or restored from a backup is read from its start.
void Survey::forget_replaced(const std::vector<Topic>& topics) {
  const bool had_register = site_register_.has_begun() || site_register_.is_lost();
  std::erase_if(followed_, [&](const auto& entry) {
    const Topic* topic = find_named(topics, entry.first);
    const auto went_back = [&next = entry.second.next](const Partition& partition) {
      return !partition.offline() && next.contains(partition.index) && partition.end < next.at(partition.index);
    };
    if (topic && topic->id == entry.second.id && std::ranges::none_of(topic->partitions, went_back)) return false;
    if (entry.first == uplink::fleet_topic) fleet_.clear();
    if (entry.first == watch_topic) watched_.clear();
    if (entry.first == watch_topic) site_register_ = {};
    if (entry.first == alerts_topic) alerts_.clear();
    if (entry.first == alerts_topic) has_copied_mark_ = false;
    if (entry.first == fleet::sites_topic) healths_.clear();
    if (entry.first == fleet::sites_topic) command_topics_.clear();
    if (entry.first == fleet::sites_topic) deleted_topics_ = {};
    losses_.forget(entry.first);
    caught_up_ = false;
    return true;
  });
  // While the reports continue, this is the same log and no restored one, so a register that goes is lost.
  if (had_register && followed_.contains(std::string(uplink::fleet_topic)))
    site_register_.set_trace(SiteRegister::Trace::viewer);
}

Status Survey::read_on(const Topic& topic, const Reader::Visit& visit) {
  constexpr std::int64_t old_dead_letters_max = 100'000;  // of a partition; one wrong mapping can make billions
  if (topic.sum(&Partition::offline) > 0)
    return Error{Code::timeout, topic.name + ": a partition's leader does not answer"};
  const auto ends = offsets_at(cluster_, topic.name, at_end);  // without open transactions
  if (!ends) return ends.error();
  Followed& followed = followed_[topic.name];
  followed.id = topic.id;
  Status outcome = Ok{};
  for (std::size_t i = 0; i < std::min(ends->size(), topic.partitions.size()); ++i) {
    const Partition& partition = topic.partitions[i];
    const std::int64_t first = is_dead_letter_topic(topic.name) ? partition.end - old_dead_letters_max : 0;
    std::int64_t& next = followed.next.try_emplace(partition.index, first).first->second;
    for (Range range{partition.index, std::max(next, partition.start), (*ends)[i]}; range.size() > 0;) {
      if (!progress_(topic.name, range.size())) return Error{Code::closed, "interrupted"};
      const Status read =
          retries_ ? reader_.read_retrying(topic.name, range, visit) : reader_.read_some(topic.name, range, visit);
      next = range.from;
      if (read) continue;
      outcome = read;
      retries_ = retries_ && read.error().code != Code::timeout;
      if (!retries_ && parts_.waits) reader_.wait_for_bucket_until(io::boottime_now());
      break;
    }
  }
  return outcome;
}

}  // namespace edgelog::ops
