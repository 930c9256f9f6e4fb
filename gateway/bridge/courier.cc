#include "gateway/bridge/courier.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/fleet/erased_topic.h"
#include "common/fleet/records.h"
#include "common/fleet/roll_call.h"
#include "common/fleet/suspended_upgrade.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/uplink/names.h"
#include "common/uplink/site_list.h"
#include "gateway/bridge/obstacles.h"

namespace edgelog::gateway {
namespace {

// A thousand documents a second leave the MQTT server's one thread to the events.
constexpr std::size_t documents_at_once = 50, document_bytes_at_once = 512 << 10;
constexpr Duration documents_pause = milliseconds(50), failed_fetch_pause = seconds(1);
constexpr std::size_t outgoing_bytes_max = 4 << 20, declarations_max = 1000, bookmarks_max = 10 * declarations_max;
constexpr std::size_t unread_reports_max = 4;  // of one agent
constexpr int unanswered_max = 8, failed_reads_max = 3;

// The document follows the line with its signature, which only the site checks.
std::string_view signed_document(std::string_view text) { return text.substr(text.find('\n') + 1); }

}  // namespace

Courier::Courier(Ports ports, Events events)
    : ports_(std::move(ports)),
      events_(std::move(events)),
      sites_(fleet::sites_topic, OwnTopic::Start::beginning, ports_.client, ports_.timer, site_events()),
      questions_(fleet::questions_topic, OwnTopic::Start::end, ports_.client, ports_.timer,
                 {[this](const OwnTopic::Record& record) { question_record(record); }, [] {}, [] {}, events_.changed}),
      releases_(fleet::releases_topic, OwnTopic::Start::end, ports_.client, ports_.timer, {}) {}

OwnTopic::Events Courier::site_events() {
  return {[this](const OwnTopic::Record& record) { site_record(record); },
          [this] {
            caught_up_ = true;
            epoch_seen(sites_.leader_epoch());
            for (const auto& [agent, version] : suspensions_.unmarked())
              sites_.write(fleet::key_of(fleet::Kind::upgrade, agent),
                           std::string(fleet::suspended_upgrade_prefix) + version);
            stamps_.caught_up(ports_.timer.now());
            downloads_.caught_up(ports_.timer.now());
          },
          [this] {
            caught_up_ = false;
            archive_ = std::make_unique<SiteArchive>();
            declarations_.clear();
            bookmarks_.clear();
            erasures_.clear();
            deletions_.clear();
            suspensions_ = {};
            stamps_.forget_log(ports_.timer.now());
            downloads_.forget_log();
          },
          events_.changed};
}

void Courier::declaration_record(const std::string& topic, const OwnTopic::Record& record) {
  declarations_.erase(topic);
  const auto declaration = record.value ? fleet::decode_declaration(*record.value) : std::nullopt;
  if (declaration && declarations_.size() < declarations_max) declarations_.emplace(topic, *declaration);
}

void Courier::bookmark_record(const std::string& topic, const OwnTopic::Record& record) {
  bookmarks_.erase(topic);
  const auto read = record.value ? fleet::decode_bookmark(*record.value) : std::nullopt;
  if (read && bookmarks_.size() < bookmarks_max) bookmarks_.emplace(topic, *read);
}

fleet::Bookmark Courier::bookmark(const std::string& topic) const {
  return bookmarks_.contains(topic) ? bookmarks_.at(topic) : fleet::Bookmark{};
}

void Courier::write_bookmark(const std::string& topic, const fleet::Bookmark& next) {
  if (next != bookmark(topic)) sites_.write(fleet::bookmark_key(topic), fleet::encode(next));
}

void Courier::refresh_erasures() {
  constexpr Duration wait_max = seconds(2);
  if (!sites_.exists() || sites_.is_refreshing()) return;
  sites_.refresh();
  erasures_due_ = ports_.timer.now() + wait_max;
}

void Courier::deletion_record(const OwnTopic::Record& record, std::map<std::string, WallMillis>& known) {
  constexpr std::size_t known_max = 10'000;
  const std::string topic(record.key.substr(record.key.find('/') + 1));
  known.erase(topic);
  const auto at_ms = text::to_number<std::int64_t>(record.value.value_or(""));
  if (!at_ms) return;
  if (known.size() >= known_max)
    known.erase(std::ranges::min_element(known, {}, [](const auto& entry) { return entry.second; }));
  known.emplace(topic, WallMillis{*at_ms});
}

void Courier::site_record(const OwnTopic::Record& record) {
  epoch_seen(record.epoch);
  if (record.key.starts_with(fleet::erased_topic_prefix)) return deletion_record(record, erasures_);
  if (record.key.starts_with(fleet::deleted_topic_prefix)) return deletion_record(record, deletions_);
  if (record.key == fleet::roll_call_key && caught_up_ && outgoing_.size() < fleet::roll_call_agents_max) {
    const Buffer call(uplink::call_payload.begin(), uplink::call_payload.end());
    for (const std::string& agent : text::split(record.value.value_or(""), '\n'))
      if (stamps_.serves(agent)) outgoing_bytes_ += outgoing_.emplace_back(agent, call).second.size();
  }
  archive_->logged(record.key, record.value);
  if (const auto topic = fleet::declared_topic(record.key)) return declaration_record(*topic, record);
  if (const auto topic = fleet::bookmarked_topic(record.key)) return bookmark_record(*topic, record);
  if (record.key == fleet::command_secret_key)
    command_secret_ = fleet::decode_command_secret(record.value.value_or(""));
  if (const auto sha256 = fleet::download_of_key(record.key)) {
    if (!releases_.exists()) ports_.client.refresh_metadata();
    return downloads_.stored(*sha256, fleet::decode_stored_download(*sha256, record.value.value_or("")));
  }
  const auto key = fleet::parse_key(record.key);
  if (!key) return;
  const Instant now = ports_.timer.now();
  if (key->kind == fleet::Kind::order) {
    std::optional<LoggedOrder> order;
    if (record.value && record.value->size() <= uplink::signed_bytes_max)
      order = LoggedOrder{fleet::short_hash(*record.value), record.offset};
    stamps_.logged(now, key->agent, std::move(order));
  } else if (key->kind == fleet::Kind::report) {
    std::optional<LoggedReport> report;
    if (const auto read = record.value ? fleet::decode_report_record(*record.value) : std::nullopt) {
      report = LoggedReport{read->report.run, read->hash, read->twin};
      if (!read->report.upgrade.key.empty()) report->upgrade = read->report.upgrade.received;
      events_.named(key->agent, {read->report.site, read->twin, !caught_up_});
    }
    report_read_back(key->agent, report ? report->hash : "");
    stamps_.logged(now, key->agent, std::move(report));
  } else if (key->kind == fleet::Kind::upgrade) {
    upgrade_record(key->agent, record);
  } else if (key->kind == fleet::Kind::forgotten) {
    events_.forgotten(key->agent, record.value && *record.value == fleet::forgotten_mark);
  }
}

void Courier::report_read_back(const std::string& agent, const std::string& hash) {
  auto unread = unread_reports_.extract(agent);
  if (!unread) return;
  auto& [hashes, fleet_record] = unread.mapped();
  const auto own = std::ranges::find(hashes, hash);
  if (own == hashes.end()) return;  // Another gateway has served the site since, and knows better.
  if (!fleet_record.empty()) fleet_record_written(agent, fleet_record);
  hashes.erase(hashes.begin(), own + 1);
  if (!hashes.empty()) unread_reports_.insert(std::move(unread));
}

void Courier::upgrade_record(const std::string& agent, const OwnTopic::Record& record) {
  std::optional<LoggedOrder> logged;
  std::optional<Downloads::Ordered> ordered;
  std::optional<std::string> version;
  if (record.value && record.value->size() <= uplink::signed_bytes_max &&
      !record.value->starts_with(fleet::suspended_upgrade_prefix)) {
    logged = LoggedOrder{fleet::short_hash(*record.value), record.offset};
    if (const auto order = fleet::decode_upgrade_order(signed_document(*record.value))) {
      ordered = Downloads::Ordered{logged->hash, order->download.sha256};
      const auto named = fleet::decode_release(signed_document(order->signed_release));
      version = named ? named->version.number : "";
    }
  }
  suspensions_.logged(agent, std::move(version));
  downloads_.ordered(agent, std::move(ordered));
  stamps_.logged_upgrade(ports_.timer.now(), agent, std::move(logged));
}

void Courier::epoch_seen(LeaderEpoch epoch) {
  if (!suspensions_.epoch_seen(epoch, sites_.is_replicated())) return;
  for (const auto& [agent, version] : suspensions_.unmarked()) {
    downloads_.ordered(agent, std::nullopt);
    stamps_.logged_upgrade(ports_.timer.now(), agent, std::nullopt);
  }
}

void Courier::download_request(const std::string& agent, uplink::DownloadRequest request) {
  if (caught_up_ && stamps_.serves(agent)) downloads_.requested(ports_.timer.now(), agent, std::move(request));
}

void Courier::send_parts() {
  const auto from = downloads_.send(ports_.timer.now(), [this](const std::string& agent, Bytes payload) {
    return ports_.uplink.answer(uplink::ack_topic(agent), payload);
  });
  if (!from) return;
  releases_.read(
      *from,
      [this](const OwnTopic::Record& record) {
        if (record.value) downloads_.block(record.key, *record.value);
        return true;
      },
      [this, from](Offset next) {
        failed_reads_ = next > *from ? 0 : std::min(failed_reads_ + 1, failed_reads_max);
        downloads_.fetched(ports_.timer.now(), next > *from);
        events_.changed();
      });
}

void Courier::unforget(const std::string& agent) { sites_.write(fleet::key_of(fleet::Kind::forgotten, agent), "{}"); }

// Whoever asks repeats a question that gets lost.
void Courier::question_record(const OwnTopic::Record& record) {
  const auto key = fleet::parse_key(record.key);
  if (!key || key->kind != fleet::Kind::question || !record.value || !stamps_.serves(key->agent)) return;
  if (record.value->size() > uplink::signed_bytes_max || outgoing_bytes_ >= 2 * outgoing_bytes_max) return;
  queue(key->agent, {uplink::Document::question, *record.value});
  int& unanswered = unanswered_[key->agent];
  unanswered = std::min(unanswered + 1, unanswered_max);
  metrics_.questions.add();
}

void Courier::heartbeat(const std::string& agent, const UserProperties& properties) {
  const auto stamp = uplink::stamp_in(properties);
  stamps_.heard(ports_.timer.now(), agent, stamp);
  if (stamp && !sites_.exists()) events_.needs(fleet::sites_topic);
  if (stamp && stamp->order && !questions_.exists()) events_.needs(fleet::questions_topic);
}

bool Courier::document(const std::string& agent, uplink::Carried document, const UserProperties& properties) {
  if (document.kind == uplink::Document::report) return report_came(agent, document.text, properties);
  return document.kind == uplink::Document::answer && answer_came(agent, document.text);
}

bool Courier::report_came(const std::string& agent, std::string_view report, const UserProperties& properties) {
  const Instant now = ports_.timer.now();
  heartbeat(agent, properties);
  if (!stamps_.takes_report(now, agent)) return true;
  const auto decoded = fleet::decode_report(report);
  if (!decoded) return false;
  std::deque<std::string>& unread = unread_reports_[agent].hashes;
  if (unread.size() == unread_reports_max) unread.pop_front();
  unread.push_back(fleet::short_hash(report));
  const SiteArchive::Filing filing = archive_->file(agent, *decoded, ports_.wall());
  const std::pair record{fleet::key_of(fleet::Kind::report, agent),
                         fleet::encode_report_record(report, ports_.wall().value(), stamps_.is_twin(now, agent))};
  const auto store = [this, record, page = filing.page] {
    if (page) return sites_.write_both({page->key, page->value}, record);
    sites_.write(record.first, record.second);
  };
  // Without its gap the report is not stored, so the site is asked again.
  if (filing.gap)
    write_gap(agent, *filing.gap, [this, agent, store] {
      archive_->gap_written(agent);
      store();
    });
  else
    store();
  return true;
}

void Courier::write_gap(const std::string& agent, const std::string& gap, std::function<void()> then) {
  record::BatchBuilder builder;
  record::Compressor compressor;
  builder.append(ports_.wall().value(), as_bytes(agent), as_bytes(gap));
  auto batch = std::make_shared<const Buffer>(builder.finish({.codec = record::Codec::gzip}, compressor));
  ports_.client.produce({std::string(uplink::gaps_topic), PartitionIndex{0}}, 0, std::move(batch),
                        ports_.timer.now() + seconds(10),
                        [this, written = std::move(then)](const client::ProduceResult& result) {
                          if (result.error == wire::ErrorCode::none) written();
                          events_.changed();
                        });
}

bool Courier::awaits_report(const std::string& agent) const {
  return archive_->keeps_record(agent) && stamps_.lacks_report(ports_.timer.now(), agent);
}

void Courier::fleet_record_written(const std::string& agent, std::string_view value) {
  if (const auto unread = unread_reports_.find(agent); unread != unread_reports_.end())
    unread->second.fleet_record = value;
  if (!caught_up_) return;
  if (auto claim = archive_->claim(agent, value, stamps_.sender(agent)))
    sites_.write(std::move(claim->key), std::move(claim->value));
}

bool Courier::answer_came(const std::string& agent, std::string_view answer) {
  if (answer.size() > uplink::answer_bytes_max) return false;
  const auto asked = unanswered_.find(agent);
  if (asked == unanswered_.end()) return true;  // another gateway has asked
  if (--asked->second == 0) unanswered_.erase(asked);
  questions_.write(fleet::key_of(fleet::Kind::answer, agent), std::string(answer));
  return true;
}

bool Courier::can_fetch_orders() const { return !stamps_.to_send().empty() && outgoing_.empty(); }

// One fetch brings the orders of a whole wave, since they were written together.
void Courier::fetch_orders() {
  fetch_at_ = never;
  const Offset from = stamps_.to_send().begin()->first;
  sites_.read(
      from, [this](const OwnTopic::Record& record) { return take_order(record); },
      [this, from](Offset next) {
        const Instant now = ports_.timer.now();
        // If it is still due, compaction has removed it, and a later record will say so.
        if (next > from && stamps_.to_send().contains(from)) stamps_.sent(now, from);
        fetch_at_ = next > from ? now : now + failed_fetch_pause;
        events_.changed();
      });
}

bool Courier::take_order(const OwnTopic::Record& record) {
  if (outgoing_bytes_ >= outgoing_bytes_max) return false;
  const auto due = stamps_.to_send().find(record.offset);
  if (due == stamps_.to_send().end() || !record.value) return true;
  const std::string agent = due->second;
  const bool is_upgrade = record.key == fleet::key_of(fleet::Kind::upgrade, agent);
  if (!is_upgrade && record.key != fleet::key_of(fleet::Kind::order, agent)) return true;  // the topic was replaced
  queue(agent, {is_upgrade ? uplink::Document::upgrade : uplink::Document::order, *record.value});
  stamps_.sent(ports_.timer.now(), record.offset);
  metrics_.orders.add();
  return true;
}

void Courier::queue(const std::string& agent, uplink::Carried document) {
  outgoing_bytes_ += outgoing_.emplace_back(agent, uplink::encode(document)).second.size();
}

void Courier::publish() {
  const Instant now = ports_.timer.now();
  publish_at_ = now + documents_pause;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < documents_at_once && bytes < document_bytes_at_once && !outgoing_.empty(); ++i) {
    const auto& [agent, payload] = outgoing_.front();
    if (!ports_.uplink.answer(uplink::ack_topic(agent), payload)) return;
    bytes += payload.size();
    outgoing_bytes_ -= payload.size();
    outgoing_.pop_front();
  }
  const Buffer request = uplink::encode(uplink::Carried{uplink::Document::report_request, ""});
  for (std::size_t i = 0; i < documents_at_once && !stamps_.to_ask().empty(); ++i) {
    const std::string agent = *stamps_.to_ask().begin();
    if (!ports_.uplink.answer(uplink::ack_topic(agent), request)) return;
    stamps_.asked(now, agent);
    metrics_.report_requests.add();
  }
}

void Courier::tick() {
  const Instant now = ports_.timer.now();
  sites_.tick(ports_.wall());
  questions_.tick(ports_.wall());
  stamps_.tick(now);
  if (!ports_.uplink.connected()) return;
  if (now >= publish_at_ && (!outgoing_.empty() || !stamps_.to_ask().empty())) publish();
  if (now >= fetch_at_ && can_fetch_orders()) fetch_orders();
  if (now >= downloads_.send_due()) send_parts();
}

Instant Courier::deadline() const {
  Instant at = std::min({sites_.deadline(), questions_.deadline(), stamps_.deadline()});
  if (!ports_.uplink.connected()) return at;
  at = std::min(at, downloads_.send_due());
  if (!outgoing_.empty() || !stamps_.to_ask().empty()) at = std::min(at, publish_at_);
  return can_fetch_orders() ? std::min(at, fetch_at_) : at;
}

std::string Courier::problem() const {
  if (sites_.denied()) return denial_text("read and write", fleet::sites_topic);
  if (failed_reads_ == failed_reads_max && !downloads_.is_idle(ports_.timer.now()))
    return fmt::format(
        "sites wait for their upgrade: this gateway cannot read topic {}; check its rights, and repeat "
        "`edgelog fleet upgrade`",
        fleet::releases_topic);
  return questions_.denied() ? denial_text("read and write", fleet::questions_topic) : "";
}

}  // namespace edgelog::gateway
