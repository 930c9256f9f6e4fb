#include "connect/sink/influx_sink.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/log.h"
#include "common/text/event_columns.h"
#include "common/text/job_warning.h"
#include "connect/sink/influx_reply.h"

namespace edgelog::connect {

// Writing cannot delete a point, so each one says in the field `retracted` whether it counts. A correction first marks
// the further rows that it replaces; those that it still has follow, and overwrite the mark.
Status InfluxSink::append_result(const Record& record, const WindowResult& result, std::string& body) {
  constexpr std::uint32_t marks_max = 100'000;
  const auto append_row = [&](std::uint32_t row, std::string_view value) {
    return lines_.append(
        {reader_.place(record.place).topic, 0, row, result.window_ms, record.key.value_or(""), value, result.query},
        body);
  };
  std::string value(*record.value);
  if (!result.retracted)
    value.insert(value.size() - 1, value == "{}" ? R"("retracted":false)" : R"(,"retracted":false)");
  TRY(append_row(result.row, value));
  for (std::uint32_t row = 1; row < std::min(result.replaces, marks_max); ++row)
    TRY(append_row(row, R"({"retracted":true})"));
  return Ok{};
}

Status InfluxSink::append(const Record& record, std::string& body) {
  if (const auto result = window_result_of(reader_, record)) {
    if (overwrites_) return append_result(record, *result, body);
    if (result->retracted || result->replaces > 0)
      health_.note(
          fmt::format("{}VictoriaMetrics cannot replace a value, so it holds corrected results of {} twice; send that "
                      "topic to InfluxDB or a table. This warning lasts until the worker restarts",
                      text::job_warning, reader_.place(record.place).topic));
  }
  const Place& place = reader_.place(record.place);
  const auto header = [&](const char* name) { return reader_.header(record, name); };
  using Headers = text::TimeHeaders;
  const auto time_ms = text::event_times(record.at_ms, {header(Headers::clock_name), header(Headers::time_name),
                                                        header(Headers::taken_name)})
                           .event_time;
  return lines_.append({place.topic, place.partition, record.offset, time_ms.value_or(record.at_ms),
                        record.key.value_or(""), record.value.value_or("{}")},
                       body);
}

// InfluxDB merges the fields of two writes, so one that has become NULL would keep its old value. An early result is
// replaced again when its window closes.
std::optional<WindowResult> InfluxSink::stale_point_of(const Record& record) const {
  if (!overwrites_ || !record.value.value_or("").contains(":null")) return std::nullopt;
  auto result = window_result_of(reader_, record);
  if (!result || result->preliminary) return std::nullopt;
  const bool follows_early_rows = result->row > 0 && !reader_.header(record, text::early_header).empty();
  if (result->replaces == 0 && !follows_early_rows && reader_.header(record, text::correction_header).empty())
    return std::nullopt;
  return result;
}

// A statement that fails gets the status 200 too.
Status InfluxSink::delete_point(const Record& record, const WindowResult& result) {
  const LineEvent point{reader_.place(record.place).topic, 0,  result.row,  result.window_ms,
                        record.key.value_or(""),           "", result.query};
  const Webhook::Reply reply = queries_.post(delete_point_query(point), {});
  if (reply.status == 0) return Error{Code::io, reply.reason};
  if (reply.status == 200 && !reply.body.contains(R"("error":)")) return Ok{};
  return Error{Code::io,
               fmt::format("a result was corrected to NULL, but DELETE of its old point failed with {} {}; let "
                           "this login delete, or send the topic to a table",
                           reply.status, complaint_in(reply))};
}

Status InfluxSink::write_in_order(const std::atomic<bool>& stop) {
  std::vector<const Record*> points;
  for (const Record& record : records_) {
    if (const auto stale = stale_point_of(record)) {
      TRY(write(std::exchange(points, {}), stop));
      TRY(delete_point(record, *stale));
    }
    points.push_back(&record);
  }
  return write(std::move(points), stop);
}

Status InfluxSink::deliver_records(const std::atomic<bool>& stop) {
  if (records_.empty()) return Ok{};
  if (failing_.empty()) health_.busy();
  if (Status written = write_in_order(stop); !written) {
    failing_.try_emplace(reader_.place(records_.front().place), 0);
    return written;
  }
  failing_.clear();
  backoff_.succeeded();
  return Ok{};
}

Result<std::string> InfluxSink::lines_of(std::vector<const Record*>& points) {
  std::string body;
  for (const Record*& record : points)
    if (const Status appended = append(*record, body); !appended)
      TRY(give_up(*std::exchange(record, nullptr), "VALUE_CONVERTER", appended.error().what));
  std::erase(points, nullptr);
  return body;
}

Status InfluxSink::ask_for_types() {
  const Webhook::Reply reply = queries_.post(field_keys_query(topics_), {});
  if (reply.status == 0) return Error{Code::io, reply.reason};
  const std::string complaint = fmt::format("the database answered {} {}", reply.status, complaint_in(reply));
  if (reply.status == 429 || (reply.status >= 500 && reply.status != 501)) return Error{Code::io, complaint};
  if (reply.status != 200 && !std::exchange(has_warned_, true))
    LOG(warning, "{}: SHOW FIELD KEYS: {}; let this login read, or a restart may move a field whose type changes",
        name_, complaint);
  lines_.learn_field_keys(reply.body);
  return Ok{};
}

Status InfluxSink::write(std::vector<const Record*> points, const std::atomic<bool>& stop) {
  constexpr int lessons_max = 20;  // A field may have another type in each of InfluxDB's shards.
  std::string complaint;
  for (int lessons = 0; lessons == 0 || (lessons < lessons_max && lines_.learn_from(complaint)); ++lessons) {
    if (stop) return Error{Code::closed, "stopping"};
    auto body = lines_of(points);
    if (body && lessons == 0 && lines_.is_unsure()) {
      TRY(ask_for_types());
      body = lines_of(points);
    }
    if (!body) return body.error();
    if (points.empty()) return Ok{};
    const Webhook::Reply reply = webhook_.post(*body, {});
    if (reply.status == 204) {
      report_.records.add(points.size());
      return Ok{};
    }
    asked_ = reply.retry_after;
    if (reply.status == 0) return Error{Code::io, reply.reason};
    complaint = fmt::format("the database answered {} {}", reply.status, complaint_in(reply));
    if (!blames_points(reply.status, complaint))
      return Error{Code::io, fmt::format("{}{}", complaint, remedy_for_status(reply.status))};
  }
  if (points.size() == 1) return give_up(*points.front(), "TASK_PUT", complaint);
  const auto middle = points.begin() + std::ssize(points) / 2;
  TRY(write({points.begin(), middle}, stop));
  return write({middle, points.end()}, stop);
}

}  // namespace edgelog::connect
