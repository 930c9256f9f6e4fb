#include "erase/sink/sink_erasures.h"

#include <fmt/core.h>

#include <algorithm>
#include <ranges>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/text/connect_marks.h"
#include "erase/request/versions.h"
#include "erase/sink/renamed_rows.h"
#include "ops/kafka/groups.h"
#include "ops/kafka/sink_databases.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/workers.h"
#include "ops/model/announcements.h"

namespace edgelog::connect {
namespace {

// The others only keep later records out.
bool deletes_stored_rows(const lake::Request* request) {
  return request->version == lake::everywhere_version || request->version == lake::undo_version;
}

// The table of a former topic would not get a replacement's new rows, and so lose both versions.
bool deletes_rows_of_former_topic(const lake::Request* request) {
  return deletes_stored_rows(request) && !request->replaced;
}

bool spares_later_results(const lake::Request* request) { return request->results && request->results->open_from; }

// A row of edgelog_offsets under a name that no topic can have. With the topic's own name it could be too long.
Place note_place(const ops::SinkReport& report, const std::string& id) {
  return {fmt::format("erased/{}/{:x}", id.substr(0, 64), fnv1a(report.topic)),
          static_cast<std::int32_t>(report.partition)};
}

// A request that each partition obeyed before the sink left the topic is done. A second search would take the results
// that a query has corrected since.
void inherit_note(ops::SinkReport report, const std::string& id, std::map<Place, Stored>& notes) {
  const Place own = note_place(report, id);
  std::optional<Stored> inherited;
  for (auto at = notes.lower_bound({report.topic, 0}); at != notes.end() && at->first.topic == report.topic; ++at) {
    report.partition = at->first.partition;
    const auto noted = notes.find(note_place(report, id));
    if (noted == notes.end() || noted->second.next == 0) return;
    if (!inherited) inherited = noted->second;
  }
  if (inherited) notes.try_emplace(own, *inherited);
}

bool is_present_table(const SearchedTable& table, const ops::SinkReport& report) {
  return !report.is_of_former_topic() && table.name == report.table;
}

TableQuestion question_about(const ErasingSink& sink, const ops::SinkReport& report) {
  TableQuestion question{sink.name, report.topic, sink.table, sink.topics};
  if (sink.table.empty()) question = {sink.name, report.topic, report.topic, {report.topic}};
  if (report.is_of_former_topic()) std::erase(question.present_topics, report.topic);
  return question;
}

void add_table(const SearchedTable& table, StoredRows& rows, ops::SinkReport& report) {
  if (report.table.empty()) report.table = table.name;
  if (table.name != report.table) report.former_tables.push_back(table.name);
  if (report.files_step.empty()) report.files_step = rows.files_step(table.name);
  for (const std::string& topic : table.other_topics)
    if (!std::ranges::contains(report.other_topics, topic)) report.other_topics.push_back(topic);
}

void add_tables(const SinkTables& found, StoredRows& rows, ops::SinkReport& report) {
  if (found.is_present_owners) report.target = ops::SinkReport::Target::owners_table;
  for (const SearchedTable& table : found.searched) add_table(table, rows, report);
  for (const auto& [what, step] : found.copies) report.copies.push_back({what, step});
}

void add_outcome(const ops::ObeyedRequest& in_table, ops::ObeyedRequest& total) {
  total.rows += in_table.rows;
  total.undated += in_table.undated;
  total.shared += in_table.shared;
  total.lacks = std::max(total.lacks, in_table.lacks);
  total.vanished = std::max(total.vanished, in_table.vanished);
  add_left(total, in_table.left);
}

void set_busy(std::span<ops::SinkReport> reports, bool is_busy) {
  for (ops::SinkReport& report : reports) report.is_busy = is_busy;
}

void add_outcomes(const auto& in_table, std::span<ops::ObeyedRequest> obeyed) {
  for (std::size_t i = 0; i < obeyed.size(); ++i) add_outcome(in_table[i], obeyed[i]);
}

Status write_to_workers_topic(ops::Cluster& cluster, const std::map<std::string, std::string>& values) {
  if (values.empty()) return Ok{};
  TRY(ops::ensure_workers_topic(cluster));
  ops::TableWriter writer(cluster, ops::workers_topic);
  for (const auto& [key, value] : values) writer.put(key, value);
  return writer.flush();
}

}  // namespace

void SinkErasures::restart() {
  requests_.doubt_offsets();
  obeyed_.clear();
  published_.clear();
  notes_.reset();
  written_topics_.reset();
  if (retry_at_ == never) tried_edition_ = 0;
}

// A search may take long, so one that keeps failing is repeated ever more rarely, until there is a new request.
void SinkErasures::obey(const RestoreRows& restore) {
  if (io::boottime_now() < read_at_) return;
  if (!requests_.read_on()) {
    read_at_ = io::boottime_now() + seconds(5);
    return;
  }
  if (tried_edition_ == requests_.edition() && io::boottime_now() < retry_at_) return;
  if (std::exchange(tried_edition_, requests_.edition()) != requests_.edition()) retry_pause_ = seconds(2);
  const Status obeyed = obey_all(restore);
  retry_at_ = obeyed ? never : io::boottime_now() + retry_pause_;
  if (obeyed || stop_) return;
  LOG(warning, "{}: cannot obey a request to erase: {}; retrying in {} s", sink_.name, obeyed.error().what,
      to_millis(retry_pause_) / 1000);
  retry_pause_ = std::min(Duration{2 * retry_pause_.value()}, seconds(600));
}

Status SinkErasures::obey_all(const RestoreRows& restore) {
  std::map<std::string, Task> tasks;
  for (const Place& place : reader_.assigned())
    tasks[place.topic].reports.push_back({sink_.name, place.topic, place.partition, sink_.target});
  Status status = Ok{};
  for (auto& [topic, task] : tasks) {
    task.restore = restore;
    std::ranges::copy_if(requests_.of_topic(topic), std::back_inserter(task.requests), deletes_stored_rows);
    if (task.requests.empty() && sink_.store == nullptr) continue;
    if (Status obeyed = obey_task(task); !obeyed) status = std::move(obeyed);
  }
  const Status former = answers_for_former_topics() ? obey_for_former_topics() : Ok{};
  return status ? former : status;
}

// The reader may keep the partitions of a deleted topic, so it cannot tell.
bool SinkErasures::is_absent(const std::string& topic) const { return !cluster_.topic(topic); }

// The worker with partition 0 of the sink's first topic that exists does. If none exists, every worker does.
bool SinkErasures::answers_for_former_topics() const {
  const auto first = std::ranges::find_if(sink_.topics, [this](const std::string& topic) { return !is_absent(topic); });
  return first == sink_.topics.end() || std::ranges::contains(reader_.assigned(), Place{*first, 0});
}

// Those that the sink has left, and deleted ones. The command goes by the group's offsets and by earlier reports, so it
// also waits for a topic that went to another database.
Result<std::set<std::string>> SinkErasures::former_topics() {
  if (sink_.store != nullptr && !written_topics_) written_topics_ = TAKE(written_topics(*sink_.store));
  std::set<std::string> topics = written_topics_.value_or(std::set<std::string>());
  const auto committed = TAKE(ops::read_offset_metadata(cluster_, std::string(lake::group_prefix) + sink_.name));
  for (const ops::OffsetMetadata& offset : committed)
    if (offset.text == text::database_sink_metadata) topics.insert(offset.topic);
  for (const std::string& topic : sink_.topics) {
    if (!is_absent(topic))
      topics.erase(topic);
    else if (sink_.store != nullptr && !requests_.of_topic(topic).empty())
      topics.insert(topic);
  }
  return topics;
}

Status SinkErasures::obey_for_former_topics() {
  const auto topics = former_topics();
  if (!topics) return requests_.empty() ? Status(Ok{}) : topics.error();
  Status status = Ok{};
  for (const std::string& topic : *topics) {
    Task task{{{sink_.name, topic, ops::former_topic_partition}}, {}};
    std::ranges::copy_if(requests_.of_topic(topic), std::back_inserter(task.requests), deletes_rows_of_former_topic);
    if (Status obeyed = obey_task(task); !obeyed) status = std::move(obeyed);
  }
  return status;
}

// A topic without requests gets a report too, so that the command knows of it once the group's offsets are gone.
// Only the first line of an error is reported, since a database's details can quote a row.
Status SinkErasures::obey_task(Task& task) {
  if (task.requests.empty()) {
    static_cast<void>(publish(task));
    return Ok{};
  }
  find_open(task);
  const Status erased = sink_.store == nullptr ? Ok{} : obey_in_tables(task);
  if (!erased) notes_.reset();
  const std::string problem = erased || stop_ ? "" : erased.error().what.substr(0, erased.error().what.find('\n'));
  for (ops::SinkReport& report : task.reports) {
    report.is_busy = false;
    report.problem = problem;
    if (!erased) continue;
    ObeyedRequests& obeyed = obeyed_in(report);
    for (const lake::Request* request : task.open)
      if (!obeyed.contains(request->id)) obeyed[request->id].id = request->id;
  }
  const Status published = publish(task);
  return erased ? published : erased;
}

void SinkErasures::find_open(Task& task) {
  std::vector<const ObeyedRequests*> of_partitions;
  for (const ops::SinkReport& report : task.reports) of_partitions.push_back(&obeyed_in(report));
  for (const lake::Request* request : task.requests)
    if (!std::ranges::all_of(of_partitions, [&](const ObeyedRequests* one) { return one->contains(request->id); }))
      task.open.push_back(request);
}

// The failure of an erasure does not hold up an undo, nor the reverse.
Status SinkErasures::obey_in_tables(Task& task) {
  const TableQuestion question = question_about(sink_, task.reports.front());
  for (ops::SinkReport& report : task.reports) {
    if (report.is_of_former_topic()) continue;
    report.table = question.present_table;
    report.is_latest = sink_.is_latest;
  }
  SinkTables found = TAKE(find_tables(*sink_.store, question));
  for (ops::SinkReport& report : task.reports) add_tables(found, *sink_.store->stored_rows(), report);
  task.tables = std::move(found.searched);
  task.strays = std::move(found.strays);
  // Without a note, a table that is created later would be searched at the next start, and lose later results.
  if (task.tables.empty() && task.strays.empty() &&
      (found.is_present_owners || std::ranges::none_of(task.requests, spares_later_results)))
    return Ok{};
  if (!notes_) notes_ = TAKE(sink_.store->offsets());
  if (task.reports.front().is_of_former_topic())
    for (const lake::Request* request : task.open) inherit_note(task.reports.front(), request->id, *notes_);
  const Status erased = erase(task, false);
  const Status undone = erase(task, true);
  return erased ? undone : erased;
}

// What the notes say of the others goes to `obeyed_`.
std::vector<lake::Request> SinkErasures::take_due(const Task& task, bool undoes) {
  const auto is_obeyed = [&](const ops::SinkReport& report, const std::string& id) {
    ObeyedRequests& obeyed = obeyed_in(report);
    if (obeyed.contains(id)) return true;
    const auto noted = notes_->find(note_place(report, id));
    if (noted == notes_->end() || noted->second.next == 0) return false;
    (obeyed[id] = ops::decode_obeyed_request(noted->second.last_record)).id = id;
    return true;
  };
  std::vector<lake::Request> due;
  for (const lake::Request* request : task.open)
    if ((request->version == lake::undo_version) == undoes &&
        !std::ranges::all_of(task.reports, [&](const auto& report) { return is_obeyed(report, request->id); }))
      due.push_back(*request);
  return due;
}

TableErasure SinkErasures::erasure_in(const SearchedTable& table, bool is_present,
                                      const std::vector<lake::Request>& due, bool undoes) const {
  const auto has = [&](const char* name) {
    return std::ranges::contains(table.description.columns, name, &Column::name);
  };
  const bool is_corrected = is_present && has(window_column) && (sink_.is_latest || has(query_column));
  TableErasure erasure{table, due, {}, {sink_.is_wrapped, is_corrected}};
  if (undoes) return erasure;
  for (const std::string& topic : table.other_topics) {
    std::vector<lake::Request>& requests = erasure.of_other_topics.emplace_back();
    for (const lake::Request* request : requests_.of_topic(topic))
      if (request->version == lake::everywhere_version) requests.push_back(*request);
  }
  return erasure;
}

Status SinkErasures::erase(Task& task, bool undoes) {
  const std::vector<lake::Request> due = take_due(task, undoes);
  if (due.empty()) return Ok{};
  std::vector<ops::ObeyedRequest> obeyed;
  for (const lake::Request& request : due) obeyed.push_back({request.id});
  bool has_searched = false;
  const auto going_on = [this] { return !stop_; };
  RenamedRows renamed(*sink_.store, due, obeyed, going_on);
  for (const SearchedTable& table : task.tables) {
    const bool is_present = is_present_table(table, task.reports.front());
    const bool restores = undoes && sink_.is_latest && is_present;
    // A table of latest rows has never taken imported history, except replayed events, which it marks.
    if (restores && !std::ranges::contains(table.description.columns, import_column, &Column::name)) continue;
    const TableErasure erasure = erasure_in(table, is_present, due, undoes);
    TableEraser eraser(*sink_.store, erasure, going_on);
    has_searched |= eraser.has_work();
    set_busy(task.reports, has_searched);
    if (eraser.has_work()) static_cast<void>(publish(task));  // The rows must go even if nobody can be told.
    const auto in_table = TAKE(eraser.run());
    add_outcomes(in_table, obeyed);
    if (restores) TRY(task.restore(task.reports.front().topic));
    TRY(renamed.search_successors(table, erasure.form));
  }
  set_busy(task.reports, true);
  if (!task.strays.empty()) static_cast<void>(publish(task));
  for (const SearchedTable& table : task.strays) TRY(renamed.search_stray(table, {sink_.is_wrapped}));
  return note(task, obeyed, has_searched || task.tables.empty());
}

// One partition has the count of rows, so that their sum is right.
Status SinkErasures::note(Task& task, const std::vector<ops::ObeyedRequest>& obeyed, bool is_stored) {
  std::vector<Advance> notes;
  for (ops::ObeyedRequest request : obeyed) {
    if (request.rows > 0)
      LOG(info, "{}: erased {} rows of {} for the request {}", sink_.name, request.rows, task.reports.front().topic,
          request.id);
    for (const ops::SinkReport& report : task.reports) {
      const Place place = note_place(report, request.id);
      obeyed_in(report)[request.id] = request;
      if ((*notes_)[place].next == 0) notes.push_back({place, 0, 1, ops::encode(request)});
      request.rows = 0;
    }
  }
  if (!is_stored) return Ok{};
  for (const Advance& each : notes) TRY(sink_.store->begin_at(each.place, 0));
  const Outcome outcome = sink_.store->write({"", {}, "", {}, {}, notes});
  if (outcome.write_status != WriteStatus::written) return Error{Code::io, outcome.reason};
  for (const Advance& each : notes) (*notes_)[each.place] = {1, each.last_record};
  return Ok{};
}

Status SinkErasures::publish(const Task& task) {
  std::map<std::string, std::string> changed;
  for (ops::SinkReport report : task.reports) {
    const ObeyedRequests& obeyed = obeyed_in(report);
    const std::size_t cut = task.requests.size() - std::min(task.requests.size(), ops::reported_requests_max);
    if (cut > 0 && obeyed.size() == task.requests.size()) report.earlier_ms = task.requests[cut]->made.value();
    for (const lake::Request* request : std::span(task.requests).subspan(cut))
      if (const auto found = obeyed.find(request->id); found != obeyed.end()) report.obeyed.push_back(found->second);
    if (std::string value = encode(report); published_[key_of(report)] != value)
      changed[key_of(report)] = std::move(value);
  }
  const ops::SinkDatabase database{sink_.name, task.reports.front().topic, ops::url_without_secrets(sink_.url)};
  if (sink_.store != nullptr && !task.reports.front().is_of_former_topic() && !published_.contains(key_of(database)))
    changed[key_of(database)] = encode(database);
  TRY(write_to_workers_topic(cluster_, changed));
  for (auto& [key, value] : changed) published_[key] = std::move(value);
  return Ok{};
}

}  // namespace edgelog::connect
