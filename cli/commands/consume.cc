// edgelog consume.
#include <fmt/core.h>

#include <cstdlib>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/commands/site_period.h"
#include "common/config/quantity.h"
#include "common/text/iso8601.h"
#include "lake/reader/look_back.h"
#include "ops/kafka/scan.h"
#include "ops/kafka/topics.h"
#include "ops/model/event_sheet.h"
#include "ops/model/object.h"

namespace edgelog::ops::cli {
namespace {

std::string header_text(const std::string& name, const std::optional<std::string>& value) {
  if (!value) return name;
  if (name == "edgelog.time" || name == "edgelog.taken")
    if (const auto ms = config::parse_integer(*value); ms && *ms >= 0) return name + "=" + local_time_text(*ms);
  return name + "=" + *value;
}

// Without its offset, an hour in autumn would appear twice.
std::string time_with_offset(std::int64_t ms) {
  std::string local = local_time_text(ms);
  const auto as_utc = text::parse_iso8601(local);
  if (!as_utc) return local;
  const std::int64_t minutes = (as_utc->wall().value() - ms) / 60'000;
  return fmt::format("{}{}{:02}:{:02}", local, minutes < 0 ? '-' : '+', std::abs(minutes) / 60, std::abs(minutes) % 60);
}

Error incomplete(const Error& cause, const Scan& scan) {
  return {cause.code, fmt::format("{}. The result is incomplete: up to {} could not be read", cause.what,
                                  plural(scan.remaining_offsets(), "event"))};
}

class Consumption {
 public:
  explicit Consumption(Call& call)
      : call_(call), search_{call.words[0], {call.text("key"), false, SearchText(call.text("text"))}} {}
  Status run();

 private:
  Status read_flags();
  Status reach_back();
  Status drain(Scan& scan, const std::function<bool(const Event&)>& take);
  Status rewind_to_last();
  Status learn_columns(const Search& search, const std::vector<Range>& ranges, std::int64_t events_max);
  Status begin_sheet();
  void print_rows(const std::string& before = "");
  Status print_ranges();
  Status extend_ranges();
  Status print_news();
  Status follow();
  void print(const Event& event);
  void tell_of_open_transactions();

  Call& call_;
  LookBack look_back_;
  Search search_;
  std::int64_t from_ms_ = at_start, partition_ = unknown, offset_ = unknown, last_ = 0, max_ = INT64_MAX;
  std::vector<Range> ranges_;  // not printed yet
  std::int64_t printed_ = 0, scanned_ = 0;
  json::Reader reader_;
  std::unique_ptr<EventSheet> sheet_;  // with --csv
  csv::Writer rows_;
};

Status Consumption::read_flags() {
  if (call_.has("follow") && !call_.has("last") && !call_.has("offset")) from_ms_ = at_end;
  std::int64_t to_ms = at_end;
  const std::string_view path = search_.filter.key_path();
  std::vector<std::string> sites;
  if (!path.empty()) sites.emplace_back(path.substr(0, path.find('/')));
  TRY(read_site_period(call_, sites, from_ms_, to_ms));
  TRY(call_.number("partition", partition_, {0, INT32_MAX}));
  TRY(call_.number("offset", offset_, {0, INT64_MAX}));
  TRY(call_.number("last", last_, {1, INT32_MAX}));
  TRY(call_.number("max", max_, {1, INT32_MAX}));
  // A script's unset variable must not export everybody's events.
  if (call_.has("key") && call_.text("key").empty())
    return Error{Code::invalid, "--key is empty; name a key, or write '*' for all"};
  if (offset_ >= 0 && partition_ < 0) return Error{Code::invalid, "--offset needs --partition"};
  if (to_ms != at_end && to_ms <= from_ms_) return Error{Code::invalid, "expected --from to be earlier than --to"};
  if (call_.has("csv") && (call_.has("json") || call_.has("values")))
    return Error{Code::invalid, "--csv cannot be combined with --json or --values"};
  if (call_.has("semicolons") && !call_.has("csv")) return Error{Code::invalid, "--semicolons needs --csv"};
  if (call_.has("semicolons")) rows_ = csv::Writer(';');
  if (from_ms_ >= 0) search_.filter.from_ms = from_ms_;
  if (to_ms != at_end) search_.filter.to_ms = to_ms;
  return Ok{};
}

// Only a period reaches into the lake, so that a look at the log works without it.
Status Consumption::reach_back() {
  if (from_ms_ == at_end || (from_ms_ == at_start && search_.filter.to_ms == INT64_MAX)) return Ok{};
  look_back_.widen(ranges_, partition_, std::max<std::int64_t>(offset_, 0));
  TRY(look_back_.open(call_.cluster(), search_, ranges_));
  const auto note = TAKE(accept_missing(look_back_.missing(), call_.has("partial")));
  if (!note.empty()) tell("edgelog: " + note);
  return Ok{};
}

// Until the scan ends or `take` has enough.
Status Consumption::drain(Scan& scan, const std::function<bool(const Event&)>& take) {
  const std::int64_t total = scan.remaining_offsets();
  while (!scan.finished()) {
    if (const auto event = scan.take()) {
      if (!take(*event)) break;
      continue;
    }
    TRY(flush_output());
    const std::int64_t read = total - scan.remaining_offsets();
    if (total > 10'000) show_progress(fmt::format("Scanned {} of {}", count_text(read), plural(total, "event")));
    if (const Status step = scan.read(); !step) return incomplete(step.error(), scan);
  }
  scanned_ = std::max(scanned_, total - scan.remaining_offsets());
  return flush_output();
}

// Searches backwards for where the last events begin, so that none has to be kept in memory.
Status Consumption::rewind_to_last() {
  Search backwards = search_;
  backwards.newest_first = true;
  backwards.event_bytes_max = 0;
  Scan scan(call_.cluster(), backwards, ranges_);
  TRY(drain(scan, [this](const Event&) { return --last_ > 0; }));
  const std::vector<Range> older = scan.remaining();
  for (std::size_t i = 0; i < ranges_.size(); ++i) ranges_[i].from = std::max(ranges_[i].from, older[i].to);
  return Ok{};
}

Status Consumption::learn_columns(const Search& search, const std::vector<Range>& ranges, std::int64_t events_max) {
  Scan scan(call_.cluster(), search, ranges);
  return drain(scan, [&](const Event& event) {
    sheet_->learn(event);
    return --events_max > 0;
  });
}

// The events are read twice, first for their columns, so that none has to be kept in memory.
Status Consumption::begin_sheet() {
  sheet_ =
      std::make_unique<EventSheet>(EventSheet::Options{time_with_offset, call_.has("headers"), call_.has("follow")});
  TRY(learn_columns(search_, ranges_, max_));
  if (call_.has("follow")) {
    constexpr std::int64_t recent_offsets = 10'000;  // they show the columns of the events to come
    auto recent = TAKE(ranges_since(call_.cluster(), search_.topic, at_start, partition_));
    for (Range& range : recent) range.from = std::max(range.from, range.to - recent_offsets);
    TRY(learn_columns({search_.topic, {search_.filter.key}}, recent, INT64_MAX));
  }
  sheet_->write_header(rows_);
  print_rows(csv::byte_order_mark);
  return flush_output();
}

void Consumption::print_rows(const std::string& before) {
  std::string text = before + rows_.take();
  text.pop_back();  // print_line() adds the line feed again
  print_line(text);
}

Status Consumption::print_ranges() {
  Scan scan(call_.cluster(), search_, ranges_);
  Status written = Ok{};
  Status drained = drain(scan, [&](const Event& event) {
    if (!sheet_)
      print(event);
    else if ((written = sheet_->write_row(event, rows_)))
      print_rows();
    return written && ++printed_ < max_;
  });
  ranges_ = scan.remaining();
  return written ? drained : written;
}

Status Consumption::extend_ranges() {
  TRY(call_.cluster().refresh());
  const auto ends = TAKE(offsets_at(call_.cluster(), search_.topic, at_end));
  for (std::size_t i = 0; i < ends.size(); ++i) {
    if (i == ranges_.size()) ranges_.push_back({PartitionIndex{static_cast<std::int32_t>(i)}});
    if (partition_ < 0 || partition_ == ranges_[i].partition.value()) ranges_[i].to = ends[i];
  }
  return Ok{};
}

// The history comes first. All that follows it is in the log.
Status Consumption::print_news() {
  TRY(print_ranges());
  search_.earlier = nullptr;
  std::erase_if(ranges_, [](const Range& range) { return is_lost(range.partition); });
  return Ok{};
}

// Outlasts brokers that are down.
Status Consumption::follow() {
  const Uuid id = call_.cluster().topic(search_.topic)->id;
  for (bool has_problem = false; printed_ < max_;) {
    call_.cluster().pause(milliseconds(200));
    Status step = search_.earlier != nullptr ? Status(Ok{}) : extend_ranges();
    if (step && call_.cluster().topic(search_.topic)->id != id)
      return Error{Code::closed, fmt::format("topic {} was deleted and created again", search_.topic)};
    if (step) step = print_news();
    if (!step && step.error().code != Code::timeout) return step;
    if (has_problem != !step) tell(step ? "edgelog: following again" : "edgelog: " + step.error().what + "; retrying");
    has_problem = !step;
  }
  return Ok{};
}

void Consumption::print(const Event& event) {
  const std::string value = event.value.value_or("(tombstone)");
  if (call_.has("json")) {
    const bool embed = value.starts_with('{') && Object::parse(reader_, value).valid();
    return print_line(printable_json(document([&](Document& out) {
      out.put("topic", search_.topic);
      describe(out, event, embed);
    })));
  }
  if (call_.has("values")) return print_line(printable(value));
  std::string line = fmt::format("{}\t{}\t{}", local_time_text(event.time_ms), printable(event.key.value_or("-")),
                                 printable(readable_json(value)));
  if (!call_.has("headers")) return print_line(line);
  line += fmt::format("\t{}:{}", event.partition.value(), event.offset);
  for (const auto& [name, content] : event.headers) line += "\t" + printable(header_text(name, content));
  print_line(line);
}

// The high watermarks are read first, so that new events do not count.
void Consumption::tell_of_open_transactions() {
  std::vector<Topic> topics = call_.cluster().topics();
  add_offsets(call_.cluster(), topics);
  const auto stable = ranges_since(call_.cluster(), search_.topic, at_end);
  if (!stable) return;
  std::int64_t waiting = 0;
  for (const Range& range : *stable)
    if (const Partition* partition = find_partition(topics, search_.topic, range.partition))
      waiting += std::max<std::int64_t>(0, partition->end - range.to);
  if (waiting > 0)
    tell(fmt::format("edgelog: an open transaction holds back {} of this topic", plural(waiting, "event")));
}

Status Consumption::run() {
  TRY(read_flags());
  call_.bulk = true;
  TRY(call_.connect(search_.topic));
  const auto ranges = TAKE(ranges_since(call_.cluster(), search_.topic, from_ms_, partition_));
  ranges_ = ranges;
  for (Range& range : ranges_) range.from = std::max(range.from, offset_);
  TRY(reach_back());
  if (last_ > 0) TRY(rewind_to_last());
  if (call_.has("csv")) TRY(begin_sheet());
  if (call_.has("follow")) return follow();
  TRY(print_ranges());
  tell_of_open_transactions();
  tell(fmt::format("{} found, {} scanned", plural(printed_, "event"), count_text(scanned_)));
  return Ok{};
}

}  // namespace

Status consume(Call& call) { return Consumption(call).run(); }

}  // namespace edgelog::ops::cli
