// edgelog produce.
#include <fmt/core.h>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "common/text/lines.h"
#include "common/text/utf8.h"
#include "common/uplink/names.h"
#include "ops/kafka/writer.h"

namespace edgelog::ops::cli {
namespace {

// How a line becomes an event.
struct LineFormat {
  std::optional<std::string> key;
  std::string separator;
  std::vector<record::HeaderView> headers;  // views into the call's flags
  std::int64_t partition = unknown;
  std::int32_t partitions = 1;
};

Status read_line_format(const Call& call, LineFormat& format) {
  if (call.has("key")) format.key = call.text("key");
  format.separator = call.text("key-separator") == "\\t" ? "\t" : call.text("key-separator");
  if (format.key && !format.separator.empty())
    return Error{Code::invalid, "expected --key or --key-separator, not both"};
  for (auto [flag, end] = call.flags.equal_range("header"); flag != end; ++flag) {
    const std::string_view header = flag->second;
    const std::size_t equals = header.find('=');
    if (equals == std::string::npos)
      return Error{Code::invalid, fmt::format("--header: expected NAME=VALUE, got \"{}\"", header)};
    format.headers.push_back({header.substr(0, equals), as_bytes(header.substr(equals + 1))});
  }
  return call.number("partition", format.partition, {0, format.partitions - 1});
}

Status store_line(const text::Line& line, const LineFormat& format, Writer& writer) {
  std::string_view value = line.text;
  const std::size_t key_end = value.find(format.separator);
  if (!line.fault.empty() || key_end == std::string::npos) {
    TRY(writer.flush());  // so that exactly the lines before this one are stored
    const std::string why =
        line.fault.empty() ? fmt::format("expected a key and \"{}\"", format.separator) : line.fault;
    return Error{Code::corrupt, fmt::format("line {}: {}", line.number, why)};
  }
  std::optional<Bytes> key;
  if (format.key) key = as_bytes(*format.key);
  if (!format.separator.empty()) key = as_bytes(value.substr(0, key_end));
  value.remove_prefix(key_end + format.separator.size());
  PartitionIndex partition{static_cast<std::int32_t>(format.partition)};
  if (format.partition < 0)
    partition = key ? uplink::partition_of(as_text(*key), format.partitions) : PartitionIndex{0};
  Status added = writer.add(partition, key, as_bytes(value), format.headers);
  if (added || added.error().code != Code::full) return added;
  return Error{Code::full, fmt::format("line {}: {}", line.number, added.error().what)};
}

Status store_input(const LineFormat& format, Writer& writer) {
  text::Lines lines(16 << 20);
  for (bool ended = false; !ended;) {
    const auto bytes = TAKE(read_input());
    ended = bytes.empty();
    if (ended)
      lines.end();
    else
      lines.feed(bytes);
    for (text::Line line; lines.next(line);)
      if (!line.fault.empty() || !text::trim(line.text).empty()) TRY(store_line(line, format, writer));
    TRY(writer.flush());
    if (writer.stored().events > 1000) show_progress("Stored " + plural(writer.stored().events, "event"));
  }
  return Ok{};
}

}  // namespace

Status produce(Call& call) {
  const std::string& topic = call.words[0];
  call.bulk = true;
  TRY(call.connect(topic));
  LineFormat format;
  format.partitions = static_cast<std::int32_t>(call.cluster().topic(topic)->partitions.size());
  TRY(read_line_format(call, format));
  Writer writer(call.cluster(), topic);
  const Status outcome = store_input(format, writer);
  const auto [events, partition, offset] = writer.stored();
  if (!outcome)
    return Error{Code::io,
                 fmt::format("{}; stored {}{} before that", outcome.error().what,
                             outcome.error().code == Code::timeout ? "at least " : "", plural(events, "event"))};
  const std::string place =
      fmt::format("{} {} {}:{}", events > 1 ? ", the last at" : ":", topic, partition.value(), offset.value());
  return call.done("Stored " + plural(events, "event") + (events > 0 ? place : ""),
                   {{"events", events}, {"partition", partition.value()}, {"offset", offset.value()}});
}

}  // namespace edgelog::ops::cli
