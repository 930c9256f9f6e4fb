#include "connect/adapters/postgres_changes.h"

#include <fmt/format.h>
#include <poll.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "common/io/loop.h"
#include "connect/adapters/postgres_table.h"

namespace edgelog::connect {

PostgresChanges::PostgresChanges(const Settings& settings, Gauge& retained_wal)
    : database_(settings.database),
      reading_(settings.database),
      stream_(settings.database, code_page_),
      slot_(database_, settings.connector),
      followed_{settings.table, settings.key, settings.topic, slot_.name()},
      inspect_every_(settings.inspect_every),
      retained_wal_(retained_wal) {}

// In a deadlock we give up before PostgreSQL, after a second, picks a victim.
Status PostgresChanges::connect() {
  TRY(database_.connect());
  TRY(database_.run(
      "SET lock_timeout = '500ms'; SET synchronous_commit = local; SET plan_cache_mode = force_generic_plan"));
  return code_page_.load(database_);
}

Status PostgresChanges::check() {
  TRY(connect());
  TRY(slot_.check());
  TRY(slot_.check_ours(followed_.table));
  TRY(describe());
  TRY(stream_.origin());
  return Ok{};
}

Status PostgresChanges::claim() {
  TRY(connect());
  if (!claimed_) TRY(slot_.lock());
  claimed_ = true;
  TRY(slot_.check_ours(followed_.table));
  TRY(slot_state());
  TRY(describe());
  return slot_.check();
}

// Reads and checks the shape until it matches the catalog.
Status PostgresChanges::describe() {
  for (int tries = 0; tries < 20; ++tries) {
    const auto fingerprint = TAKE(read_fingerprint(database_, followed_));
    if (fingerprint == shape_.fingerprint) return Ok{};
    auto members = TAKE(read_members(database_, followed_.table));
    TableShape shape{fingerprint, std::move(members), {}};
    for (const Member& member : shape.members)
      if (claimed_ && !check_harmless({{}, {member}, {}})) TRY(slot_.withdraw(member));
    TRY(check_ordinary(database_, shape.root()));
    TRY(check_harmless(shape));
    TRY(read_key(database_, followed_, shape));
    TRY(check_followable(shape));
    TRY(read_rejoined(database_, followed_, shape));
    shape_ = std::move(shape);
  }
  return Error{Code::locked, fmt::format("table {} is being altered", followed_.table)};
}

Result<PostgresSlot::State> PostgresChanges::slot_state() {
  auto state = slot_.state();
  if (state) retained_wal_.set(state->retained_bytes);
  return state;
}

Status PostgresChanges::inspect() {
  inspected_ = io::boottime_now();
  const auto state = TAKE(slot_state());
  if (!state.usable)
    return Error{Code::io, fmt::format("the replication slot or publication {} is gone", slot_.name())};
  for (;;) {
    TRY(describe());
    if (published_ == shape_.fingerprint) break;
    TRY(slot_.publish(shape_));
    published_ = shape_.fingerprint;
  }
  // Durable, because the catalog may return to what it was: a partition comes, gets rows and goes.
  if (checkpoint_.fingerprint == shape_.fingerprint) return Ok{};
  continuous_ = false;
  return demand_comparison();
}

// Fixed widths: positions are compared as texts.
std::string PostgresChanges::position(std::uint64_t lsn, std::uint32_t number) const {
  return fmt::format("{}/{:016x}/{:08x}", origin_, lsn, number);
}

Result<ChangeLog::Opened> PostgresChanges::open(const std::string& after) {
  const auto origin = TAKE(stream_.origin());
  origin_ = origin;
  TRY(describe());
  const auto state = TAKE(slot_state());
  const auto loaded = TAKE(slot_.load(shape_));
  checkpoint_ = loaded;
  TRY(mark());
  const bool valid = after.starts_with(origin_ + "/") && after != checkpoint_.void_position;
  // A topic that is ahead of the database, or another timeline: the database was restored from a copy.
  const bool restored = (valid && after > position(mark_, 0)) || (follows() && checkpoint_.origin != origin_);
  after_ = valid && !restored ? after : position(0, 0);
  if (!state.usable || restored) {
    const bool lost = !after.empty() || checkpoint_.phase != Phase::fresh;
    checkpoint_ = {};
    checkpoint_.phase = lost ? Phase::lost : Phase::fresh;
    if (after_ != after) checkpoint_.void_position = after;
    // In this order: a slot cannot read what is older than its publication, and must never meet an old checkpoint.
    TRY(slot_.drop_slot());
    TRY(slot_.publish(shape_));
    TRY(slot_.save(checkpoint_));
    TRY(slot_.create_slot());
  }
  continuous_ = checkpoint_.phase == Phase::equal;
  TRY(inspect());
  return Opened{checkpoint_.phase == Phase::lost, after_};
}

Status PostgresChanges::demand_comparison() {
  if (checkpoint_.phase != Phase::equal) return Ok{};
  checkpoint_.phase = Phase::stale;
  return slot_.save(checkpoint_);
}

Status PostgresChanges::add_unsure(std::string_view key) {
  return checkpoint_.unsure.add(key) ? slot_.save(checkpoint_) : Ok{};
}

Status PostgresChanges::set_topic_mark(const TopicMark& mark) {
  checkpoint_.topic = mark;
  return slot_.save(checkpoint_);
}

Status PostgresChanges::distrust_topic() {
  continuous_ = false;
  if (follows()) checkpoint_.phase = Phase::stale;
  return set_topic_mark({});
}

// PostgreSQL does not shut down while a stream that has unconfirmed changes answers. It ends other sessions first.
Status PostgresChanges::keep_alive() {
  TRY(slot_state());
  return stream_.report(false);
}

Result<std::vector<Change>> PostgresChanges::poll(Duration wait) {
  if (follows())
    TRY(receive(wait));
  else
    ::poll(nullptr, 0, static_cast<int>(to_millis(wait)));
  // After each batch, because some DDL, such as renaming a parent, leaves no trace in the stream.
  if (frozen_.empty() && (!pending_.empty() || io::boottime_now() - inspected_ >= inspect_every_)) {
    TRY(await_visibility());
    TRY(inspect());
    redescribed_ = false;
  }
  return render();
}

Status PostgresChanges::receive(Duration wait) {
  constexpr std::size_t changes_max = 10'000, bytes_max = 8 << 20;
  if (!stream_.started()) {
    const auto state = TAKE(slot_state());
    TRY(stream_.start(slot_.name(), state.confirmed));
  }
  while (pending_.size() < changes_max && stream_.held_bytes() < bytes_max && !beyond_snapshot_) {
    auto message = TAKE(stream_.next(std::exchange(wait, Duration{})));
    if (!message) break;
    TRY(handle(std::move(*message)));
  }
  return stream_.held_bytes() == 0 && !reached() ? stream_.report(true) : Ok{};
}

Status PostgresChanges::handle(pgoutput::Message message) {
  if (const auto* begin = std::get_if<pgoutput::Begin>(&message)) {
    transaction_ = *begin;
    number_ = 0;
    copied_ = begin->commit < checkpoint_.snapshot_lsn && Snapshot(checkpoint_.snapshot).sees(begin->xid);
    beyond_snapshot_ = !frozen_.empty() && !Snapshot(frozen_).sees(begin->xid);
    unseen_.insert(begin->xid);
  } else if (auto* relation = std::get_if<pgoutput::Relation>(&message)) {
    auto& rows = relations_[relation->id];
    rows = std::make_shared<ChangeRows>(database_, std::move(*relation));
    redescribed_ = true;
  } else if (auto* change = std::get_if<pgoutput::Change>(&message)) {
    const auto rows = relations_.find(change->relation);
    if (rows == relations_.end()) return Error{Code::corrupt, "database: a change came before its table's columns"};
    if (next_is_new()) pending_.push_back({transaction_.commit, number_, rows->second, std::move(*change)});
  } else if (std::holds_alternative<pgoutput::Truncate>(message) && next_is_new()) {
    return demand_comparison();
  }
  return Ok{};
}

// A change has two positions: of the tombstone for its old key, and of the row.
bool PostgresChanges::next_is_new() {
  number_ += 2;
  auto place = position(transaction_.commit, number_);
  if (copied_ || place <= after_) return false;
  after_ = std::move(place);
  return true;
}

// A commit reaches the stream before other sessions see it, much earlier with a synchronous standby. Until then the
// catalog hides its DDL.
Status PostgresChanges::await_visibility() {
  for (int tries = 0; !unseen_.empty(); ++tries) {
    const auto text = TAKE(database_.value("SELECT pg_current_snapshot()"));
    std::erase_if(unseen_, [now = Snapshot(text)](std::uint32_t xid) { return now.sees(xid); });
    const bool has_children = shape_.members.size() > 1;
    if (unseen_.empty() || (!redescribed_ && !has_children)) break;
    if (tries == 100) {
      continuous_ = false;
      return demand_comparison();
    }
    ::poll(nullptr, 0, 10);
  }
  return Ok{};
}

Result<std::vector<Change>> PostgresChanges::render() {
  std::vector<Change> changes(pending_.size());
  std::map<ChangeRows*, std::vector<ChangeRows::Item>> groups;
  for (std::size_t i = 0; i < pending_.size(); ++i) {
    auto& [commit, number, rows, logged] = pending_[i];
    changes[i].old_position = position(commit, number - 1);
    changes[i].position = position(commit, number);
    groups[rows.get()].push_back({&logged, &changes[i]});
  }
  for (const auto& [rows, items] : groups) TRY(rows->render(checkpoint_, shape_, items));
  for (const Change& change : changes) continuous_ = continuous_ && change.problem.empty();
  pending_.clear();
  stream_.release();
  return changes;
}

Result<std::string> PostgresChanges::generated(const Change& change) {
  const Member* member = shape_.member(change.relation);
  ASSERT(member != nullptr);  // otherwise the change has a problem
  return compute_generated(database_, *member, change);
}

Status PostgresChanges::mark() {
  const auto lsn = TAKE(database_.value("SELECT pg_current_wal_flush_lsn() - '0/0'"));
  mark_ = number_in<std::uint64_t>(lsn);
  return Ok{};
}

// What a transaction wrote before its table was published is never streamed, so the snapshot has to see it.
Status PostgresChanges::check_writers() {
  const std::string& publication = shape_.fingerprint.publication;
  if (publication == checkpoint_.fingerprint.publication) return Ok{};
  const auto rows = TAKE(database_.rows(R"(SELECT virtualtransaction FROM pg_locks WHERE relation = ANY ($1::oid[])
      AND mode = 'RowExclusiveLock' AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))",
                                        {shape_.oids()}));
  std::set<std::string> open;
  for (const auto& row : rows)
    if (writers_of_ != publication || writers_.contains(row[0])) open.insert(row[0]);
  writers_of_ = publication;
  writers_ = std::move(open);
  if (writers_.empty()) return Ok{};
  return Error{Code::locked, "a transaction that wrote to the table before it was published is still open"};
}

// The lock comes first: to an older snapshot, a truncated or rewritten table looks empty.
Status PostgresChanges::take_snapshot() {
  TRY(reading_.connect());
  TRY(reading_.run(fmt::format(R"(SET statement_timeout = 0; SET lock_timeout = '500ms';
      SET idle_in_transaction_session_timeout = 0;
      BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; LOCK TABLE {} IN ACCESS SHARE MODE)",
                               shape_.root().name)));
  const auto text = TAKE(reading_.value("SELECT pg_current_snapshot()"));
  const auto fingerprint = TAKE(read_fingerprint(reading_, followed_));
  if (fingerprint != shape_.fingerprint) return Error{Code::locked, "the table is being altered"};
  std::erase_if(unseen_, [now = Snapshot(text)](std::uint32_t xid) { return now.sees(xid); });
  if (!unseen_.empty()) return Error{Code::locked, "a commit waits for a synchronous standby"};
  frozen_ = text;
  return Ok{};
}

Status PostgresChanges::freeze() {
  TRY(inspect());
  TRY(check_writers());
  if (auto status = take_snapshot(); !status) {
    reading_.disconnect();
    return status;
  }
  // This commit also flushes the asynchronous commits that the snapshot sees.
  if (follows()) checkpoint_.phase = Phase::stale;
  TRY(slot_.save(checkpoint_));
  return mark();
}

Status PostgresChanges::read(const Row& row) {
  stream_.stop();  // it would time out meanwhile
  relations_.clear();
  // A partition can be attached despite our lock, and would show rows from before it was.
  return read_rows(reading_, code_page_, shape_.key,
                   fmt::format("{} t WHERE t.tableoid = ANY ('{}')", shape_.root().name, shape_.oids()), row);
}

Status PostgresChanges::compared(const UnsureKeys& except) {
  reading_.disconnect();
  checkpoint_ = {Phase::equal,
                 origin_,
                 shape_.fingerprint,
                 shape_.computed(),
                 std::exchange(frozen_, {}),
                 mark_,
                 checkpoint_.void_position,
                 except,
                 checkpoint_.topic};
  continuous_ = true;
  beyond_snapshot_ = false;
  return slot_.save(checkpoint_);
}

}  // namespace edgelog::connect
