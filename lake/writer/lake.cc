#include "lake/writer/lake.h"

#include <fmt/format.h>
#include <malloc.h>

#include <algorithm>

#include "common/base/log.h"
#include "common/bucket/probe.h"
#include "common/bucket/retrying.h"
#include "common/bucket/version_watch.h"
#include "common/io/loop.h"
#include "connect/sink/health.h"
#include "lake/writer/topic_copy.h"

namespace edgelog::lake {
namespace {

constexpr Duration lake_turn = milliseconds(200), chores_every = seconds(1), count_every = seconds(5),
                   discover_every = seconds(3600);
constexpr std::size_t poll_records = 4096, poll_bytes = 4 << 20;
constexpr std::size_t waiting_bytes_max = 24 << 20;  // Of all tables together.

class Lake {
 public:
  Lake(const Settings& settings, const rdkafka::KafkaSettings& kafka, bucket::Bucket& bucket,
       rdkafka::LogReader& member, rdkafka::KafkaReader& reader, SideReader& log, connect::Report& report,
       const std::atomic<bool>& stop)
      : member_(member),
        reader_(reader),
        inbox_(settings.name, kafka, log, bucket, {.stop = &stop}),
        around_{settings,
                bucket,
                {.stop = &stop},
                log,
                inbox_,
                report,
                [this] { return going_on(); },
                [this] { return hear_requests(); }},
        member_health_(member, report, io::boottime_now),
        health_(reader, report, io::boottime_now) {
    for (const std::string& topic : settings.topics) copies_.try_emplace(topic, topic, around_);
  }

  void record_senders(const ops::ClusterOptions& options) { around_.senders = std::make_unique<Senders>(options); }
  Status step();

 private:
  bool stopped() const { return *around_.limits.stop; }
  void keep_membership(Duration wait);
  void look_for_topics();
  bool may_claim() const { return member_.joined() || has_only_tables_; }
  bool going_on();
  void stand_by();
  void pause(const Error& error);
  bool has_to_begin() const;
  Status check_store();
  Status discover_tables();
  void describe();
  Status begin();
  Status hear_requests();
  void read();
  Status do_chores();
  std::string problem() const;
  void count_backlog();
  void show_state();

  rdkafka::LogReader& member_;
  rdkafka::KafkaReader& reader_;
  Inbox inbox_;
  Surroundings around_;
  connect::Health member_health_, health_;
  std::map<std::string, TopicCopy> copies_;

  bool leads_ = false, begun_ = false, store_checked_ = false;
  bool has_no_topic_ = false, has_only_tables_ = false;
  Instant topics_at_{}, discover_at_{}, describe_at_{};
  bucket::VersionWatch versions_;
  std::string misnamed_table_;  // A retention in the settings that applies to no table.
  std::uint64_t member_generation_ = 0, generation_ = 0, outages_ = 0;  // As they were at begin().
  Instant retry_{}, chores_at_{}, count_at_{};
  worker::Backoff backoff_;
  std::string problem_;        // Of the whole lake.
  Offsets shown_;              // What the group has as its offsets.
  rdkafka::Positions stored_;  // The last that is known of each partition, also while its table is closed.
  std::vector<rdkafka::Record> records_;
};

// Each commit frees the memory that the next rows need. By default, glibc returns it to the kernel in between.
void keep_freed_memory() {
  ::mallopt(M_TRIM_THRESHOLD, 2 * waiting_bytes_max);
  ::mallopt(M_MMAP_THRESHOLD, 8 << 20);
  // librdkafka allocates each record in one thread and frees it in another. That costs less without glibc's fast bins,
  // and with heaps that do not shrink after each batch.
  ::mallopt(M_MXFAST, 0);
  ::mallopt(M_TOP_PAD, 16 << 20);
}

// While the group is rebalancing, the writer of before goes on.
void Lake::keep_membership(Duration wait) {
  std::vector<rdkafka::Record> none;
  member_.poll(1, 1, wait, none);
  if (has_only_tables_)
    leads_ = true;
  else if (member_.joined())
    leads_ = std::ranges::any_of(member_.assigned(), [](const rdkafka::Place& place) { return place.partition == 0; });
}

// When the last topic is gone, the group chooses nobody. Every worker then looks after the tables, which stay whole
// with several writers.
void Lake::look_for_topics() {
  if (!member_.assigned().empty()) has_no_topic_ = has_only_tables_ = false;
  if (!member_.assigned().empty() || io::boottime_now() < topics_at_) return;
  topics_at_ = io::boottime_now() + count_every;
  const bool had_no_topic = has_no_topic_;
  has_no_topic_ = std::ranges::all_of(around_.settings.topics, [&](const std::string& topic) {
    const auto places = member_.partitions(topic);
    return !places && places.error().code == Code::not_found;
  });
  if (has_no_topic_ && !had_no_topic) {
    if (around_.settings.union_read) std::ignore = bucket::prepare(around_.settings.store);
    const auto tables = list_tables(around_.bucket, around_.limits);
    has_only_tables_ = tables && !tables->empty();
    if (!tables) has_no_topic_ = false;  // The store is asked again.
  }
  if (!has_no_topic_ && std::exchange(has_only_tables_, false)) leads_ = false;
}

bool Lake::going_on() {
  keep_membership({});
  show_state();
  return !stopped();
}

Status Lake::step() {
  look_for_topics();
  keep_membership(leads_ && begun_ ? Duration{} : lake_turn);
  if (leads_ && has_to_begin()) {
    // Without the group's word, claiming a table could shut out the worker that rightly writes it.
    if (begun_) TRY(reader_.read_from({}));
    begun_ = false;
    if (!may_claim()) leads_ = false;
    if (leads_ && io::boottime_now() >= retry_)
      if (const auto status = begin(); !status) pause(status.error());
  }
  if (!leads_) {
    if (begun_) TRY(reader_.read_from({}));
    stand_by();
  }
  if (leads_ && member_.joined() && io::boottime_now() >= count_at_ && !problem().empty()) count_backlog();
  if (!begun_) return Ok{};
  read();
  if (has_to_begin()) return Ok{};
  const std::int64_t lag = reader_.lag();
  for (auto& [topic, copy] : copies_) copy.work(lag);
  if (const auto status = do_chores(); !status) pause(status.error());
  return Ok{};
}

void Lake::stand_by() {
  begun_ = store_checked_ = false;
  for (auto& [topic, copy] : copies_) copy.close();
  stored_.clear();
  around_.report.lag.set(0);
  if (has_no_topic_ && around_.settings.union_read) {
    around_.report.waiting.set(0);
    return around_.report.state("standby", "none of its topics exists yet");
  }
  if (member_.assigned().empty()) return member_health_.idle(around_.settings.topics.front());
  around_.report.waiting.set(0);
  around_.report.state("standby", "another worker writes this lake");
}

void Lake::pause(const Error& error) {
  if (stopped()) return;
  const Duration wait = backoff_.next();
  retry_ = io::boottime_now() + wait;
  generation_ = 0;
  problem_ = error.what;
  LOG(warning, "{}: {}; the events wait in the log, retrying in {} s", around_.settings.name, problem_,
      to_millis(wait) / 1000);
  around_.report.state("waiting", problem_);
}

// After an outage the log may be a restored one. A rebalance follows each new topic and partition.
bool Lake::has_to_begin() const {
  const Instant now = io::boottime_now();
  return !begun_ || generation_ != reader_.generation() || outages_ != reader_.outages() ||
         (member_.joined() && member_generation_ != member_.generation()) ||
         std::ranges::any_of(copies_, [&](const auto& copy) { return copy.second.wants_begin(now); });
}

// A folder is created only for a lake that has never written, so that a lost mount is not taken for an empty lake.
Status Lake::check_store() {
  if (!has_only_tables_) {
    const auto committed = TAKE(member_.committed());
    if (committed.empty()) TRY(bucket::prepare(around_.settings.store));
  }
  TRY(bucket::require_conditional_writes(around_.bucket, around_.limits));
  TRY(inbox_.load_stored());
  TRY(discover_tables());
  store_checked_ = true;
  return Ok{};
}

Status Lake::discover_tables() {
  const auto names = TAKE(list_tables(around_.bucket, around_.limits));
  for (const std::string& name : names) copies_.try_emplace(name, name, around_).first->second.note_stored();
  misnamed_table_.clear();
  for (const auto& [name, retention] : around_.settings.table_retentions)
    if (!copies_.contains(name))
      misnamed_table_ = fmt::format("the settings give {} a retention, but the lake has no such table", name);
  discover_at_ = io::boottime_now() + discover_every;
  return Ok{};
}

// `edgelog lake erase` learns from it which tables there are, and why one does not answer.
void Lake::describe() {
  if (io::boottime_now() < describe_at_) return;
  Description description{around_.bucket.url(), {}};
  for (const auto& [name, copy] : copies_)
    if (copy.has_table()) description.tables.push_back(name);
  for (const auto& [name, copy] : copies_) {
    const std::string cause = copy.problem().empty() ? copy.needs_person() : copy.problem();
    const auto is_for_table = [&](const auto& entry) {
      return entry.second.topic == name && inbox_.unanswered().contains(entry.first);
    };
    if (!cause.empty() && std::ranges::any_of(inbox_.requests(), is_for_table)) description.problems[name] = cause;
  }
  const Status written = inbox_.fill_log(description);
  if (!written)
    LOG(warning, "{}: cannot write to {}, so `edgelog lake erase` gets no answer: {}", around_.settings.name,
        erasures_topic, written.error().what);
  describe_at_ = io::boottime_now() + (!written                       ? seconds(60)
                                       : description.problems.empty() ? Duration{}
                                                                      : count_every);
}

Status Lake::begin() {
  if (!store_checked_) TRY(check_store());
  std::ignore = around_.disk_guard.poll();
  reader_.poll(poll_records, poll_bytes, {}, records_);  // This only hears of earlier outages.
  records_.clear();
  member_generation_ = member_.generation();
  generation_ = reader_.generation();
  outages_ = reader_.outages();
  inbox_.forget();
  TRY(hear_requests());
  Offsets from;
  for (auto& [topic, copy] : copies_) {
    copy.begin();
    std::ranges::copy(copy.offsets(), std::back_inserter(from));
    if (stopped()) return stopping();
  }
  TRY(reader_.read_from(from));
  begun_ = true;
  problem_.clear();
  shown_.clear();
  chores_at_ = {};
  return Ok{};
}

Status Lake::hear_requests() {
  const auto news = TAKE(inbox_.catch_up());
  if (news)
    for (auto& [topic, copy] : copies_) copy.look_at_requests();
  return Ok{};
}

void Lake::read() {
  reader_.poll(poll_records, poll_bytes, lake_turn, records_);
  const bool trusted = generation_ == reader_.generation() && outages_ == reader_.outages();
  for (std::span<const rdkafka::Record> rest = records_; trusted && !rest.empty();) {
    const auto other = std::ranges::find_if(rest, [&](const auto& record) { return record.place != rest[0].place; });
    copies_.at(reader_.place(rest[0].place).topic).take(reader_, {rest.begin(), other});
    rest = {other, rest.end()};
  }
  records_.clear();
  if (!trusted) return;
  std::size_t bytes = 0;
  TopicCopy* largest = &copies_.begin()->second;
  for (auto& [topic, copy] : copies_) {
    copy.move_to(reader_.positions());
    bytes += copy.waiting_bytes();
    if (copy.waiting_bytes() > largest->waiting_bytes()) largest = &copy;
  }
  if (bytes >= waiting_bytes_max) largest->commit_early();
}

Status Lake::do_chores() {
  Offsets offsets;
  for (const auto& [topic, copy] : copies_) std::ranges::copy(copy.offsets(), std::back_inserter(offsets));
  for (const auto& [place, offset] : offsets) stored_[place] = offset;
  if (offsets != shown_ && member_.joined() && !offsets.empty()) member_.commit(shown_ = offsets);
  if (io::boottime_now() < chores_at_) return Ok{};
  chores_at_ = io::boottime_now() + chores_every;
  if (around_.disk_guard.poll()) generation_ = 0;  // Each table has to begin again.
  TRY(hear_requests());
  for (auto& [topic, copy] : copies_) copy.look_at_topic();
  if (io::boottime_now() >= discover_at_) TRY(discover_tables());
  describe();
  versions_.check_if_due(around_.bucket, around_.limits);
  backoff_.succeeded();
  health_.look_for(around_.settings.topics);
  show_state();
  return Ok{};
}

std::string Lake::problem() const {
  std::string first = problem_.empty() ? around_.disk_guard.shortage() : problem_;
  for (const auto& [topic, copy] : copies_)
    if (first.empty()) first = copy.problem();
  return first.empty() ? inbox_.denial() : first;
}

// The reader leaves closed tables out, so its lag would say that nothing waits.
void Lake::count_backlog() {
  const auto count = [this]() -> Result<std::int64_t> {
    const auto shown = TAKE(member_.committed());
    stored_.insert(shown.begin(), shown.end());
    std::int64_t backlog = 0;
    for (const std::string& topic : around_.settings.topics) {
      const auto ends = around_.log.ends(topic);
      if (!ends && ends.error().code == Code::not_found) continue;
      if (!ends) return ends.error();
      for (const auto& [partition, range] : *ends) {
        const auto stored = stored_.find({topic, partition});
        backlog += range.end - std::min(range.end, std::max(range.first, stored == stored_.end() ? 0 : stored->second));
      }
    }
    return backlog;
  };
  const auto backlog = count();
  if (backlog) around_.report.lag.set(*backlog);
  count_at_ = io::boottime_now() + (backlog ? count_every : seconds(60));
}

void Lake::show_state() {
  if (const std::string cause = problem(); !cause.empty()) return around_.report.state("waiting", cause);
  std::string needs_person, warning = versions_.warning(), hole, note = misnamed_table_;
  std::int64_t waiting_rows = 0;
  for (const auto& [topic, copy] : copies_) {
    if (needs_person.empty()) needs_person = copy.needs_person();
    if (warning.empty()) warning = copy.missed_rows();
    if (hole.empty()) hole = copy.recent_hole();
    if (note.empty() && copy.has_appended_corrections())
      note = "table " + topic +
             " holds a query's corrections as further rows, so sums over it are too high; rebuild it, or read it "
             "through a view";
    waiting_rows += static_cast<std::int64_t>(copy.waiting_rows());
  }
  if (warning.empty()) warning = hole;
  health_.running(needs_person, warning.empty() ? note : warning);
  around_.report.lag.set(reader_.lag() + waiting_rows);
}

}  // namespace

Status run_lake(const Settings& settings, const rdkafka::KafkaSettings& kafka, rdkafka::LogReader& member,
                connect::Report& report, const std::atomic<bool>& stop) {
  const auto bucket = TAKE(bucket::open(settings.store));
  // A fetched record takes some 400 bytes however small it is, so the fetches are what bounds the memory.
  rdkafka::KafkaSettings reading = kafka;
  reading.properties.insert(reading.properties.begin(), {{"queued.max.messages.kbytes", "8192"},
                                                         {"fetch.max.bytes", "1048576"},
                                                         {"max.partition.fetch.bytes", "262144"}});
  const auto reader = TAKE(rdkafka::KafkaReader::open_alone(reading));
  auto log = TAKE(SideReader::open(kafka, stop));
  keep_freed_memory();
  const auto store = bucket::with_retries(bucket);
  Lake lake(settings, kafka, *store, member, *reader, log, report, stop);
  if (settings.union_read) {
    const auto options = TAKE(own_client_options(kafka));
    lake.record_senders(options);
  }
  while (!stop) {
    for (const Status& usable : {member.usable(), reader->usable(), log.usable()}) TRY(usable);
    TRY(lake.step());
  }
  return Ok{};
}

Result<std::string> try_lake(const Settings& settings) {
  const auto bucket = TAKE(bucket::open(settings.store));
  const auto tried = bucket::require_conditional_writes(*bucket);
  if (tried.failed_with(bucket::Kind::missing_bucket) && !bucket::is_s3(settings.store))
    return fmt::format("{} is no lake yet; the first start creates it", bucket->url());
  if (!tried) return tried.error();
  const auto store = bucket::with_retries(bucket);
  std::int64_t tables = 0, rows = 0;
  for (const std::string& topic : settings.topics) {
    const auto newest = TAKE(load_newest(*store, topic_prefix(topic)));
    if (const std::optional<Version>& version = newest)
      std::tie(tables, rows) = std::pair(tables + 1, rows + version->metadata.totals().rows);
  }
  return fmt::format(
      "{} takes conditional writes; {} of {} tables exist, with {} rows{}", store->url(), tables,
      settings.topics.size(), rows,
      store->has_shown_versioning() ? ". It keeps old versions, so it needs a lifecycle rule that expires them" : "");
}

}  // namespace edgelog::lake
