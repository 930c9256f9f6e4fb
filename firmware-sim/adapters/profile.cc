#include "firmware-sim/adapters/profile.h"

#include <algorithm>
#include <limits>

namespace edgelog::firmware {
namespace {

constexpr const char* replay_sample =
    R"(# A recording to replay instead of the model; `input` names its files. They may be compressed with gzip or zstd.
# [replay]
# layout = "table"          # or "series": one file per series, in a directory or tar archive; the file's name is the device
# delimiter = "\t"          # tried first; semicolons, tabs, commas and | are recognised
# header = true             # each file names its columns, also below a title; if not: columns = ["a", "b"]
# device_column = "name"    # or device = "main-door" if all rows are of one device
# fields = ["name", "value:number", "count=column 7:number"]   # payload field = column; default: all columns, as text
# notice = ["name"]         # fields that the device repeats in its own notices
# time = ["epoch"]          # columns with the recorded time; other spellings are converted to time_format
# time_format = "iso8601"   # or unix_seconds, us_date_time (07/24/05 00:30:00)
# day_first = true          # what 03/04/2026 means, where its column does not show it
# decimal = ","             # what 1,234 means, where its column does not show it
# encoding = "windows-1252" # of files that are not UTF-8
# bad_rows = "stop"         # or "skip": leave out rows that cannot be read, and count them
)";

// "name", "name:number", "name=column", "name=column:number"
ReplayField parse_field(std::string text) {
  ReplayField field;
  if (text.ends_with(":number")) {
    field.number = true;
    text.resize(text.size() - 7);
  }
  const auto equals = text.find('=');
  field.name = text.substr(0, equals);
  field.column = equals == std::string::npos ? text : text.substr(equals + 1);
  return field;
}

Status read_replay(const config::Table& root, ReplayConfig& replay) {
  const auto table = root.table("replay");
  replay.series = table.choice("layout", "table", {"table", "series"}) == "series";
  const std::string delimiter = table.text("delimiter", "\t");
  if (delimiter.size() != 1 || delimiter == "\"" || delimiter == "\n") table.refuse("delimiter", "one character");
  replay.delimiter = delimiter.empty() ? '\t' : delimiter[0];
  replay.header = table.boolean("header", !replay.series) && !replay.series;
  replay.columns = table.texts("columns", {});
  replay.device_column = table.text("device_column", "");
  replay.device = table.text("device", "device");
  for (auto& field : table.texts("fields", {})) replay.fields.push_back(parse_field(std::move(field)));
  replay.notice = table.texts("notice", {});
  replay.time = table.texts("time", {});
  const std::string format = table.choice("time_format", "none", {"none", "iso8601", "unix_seconds", "us_date_time"});
  replay.time_format = format == "iso8601"        ? TimeFormat::iso8601
                       : format == "unix_seconds" ? TimeFormat::unix_seconds
                       : format == "us_date_time" ? TimeFormat::us_date_time
                                                  : TimeFormat::none;
  if (table.has("day_first"))
    replay.day_order = table.boolean("day_first", true) ? DayOrder::day_first : DayOrder::month_first;
  const std::string decimal = table.choice("decimal", "", {"", ".", ","});
  replay.decimal = decimal == "." ? Decimal::point : decimal == "," ? Decimal::comma : Decimal::unknown;
  replay.encoding = table.text("encoding", "");
  if (!replay.encoding.empty())
    if (const auto known = text::Encoding::named(replay.encoding); !known) table.refuse("encoding", known.error().what);
  replay.skip_bad_rows = table.choice("bad_rows", "stop", {"stop", "skip"}) == "skip";
  if (table.present() && !replay.header && replay.columns.empty())
    table.refuse("columns", "the names of the columns, because the files have no header");
  return Ok{};
}

Status check(Profile& p) {
  const auto slash = p.part.find('/');
  const auto part = config::parse_integer(p.part.substr(0, slash));
  const auto parts = config::parse_integer(slash == std::string::npos ? "" : p.part.substr(slash + 1));
  if (!part || !parts || *part < 0 || *part >= *parts)
    return Error{Code::invalid, "part: expected K/N with K from 0 to N-1, got \"" + p.part + "\""};
  p.replay.part = static_cast<std::uint64_t>(*part);
  p.replay.parts = static_cast<std::uint64_t>(*parts);
  p.replay.inputs = p.input;
  p.replay.speed = p.speed;
  p.replay.rate = p.rate;
  p.replay.rows_max = static_cast<std::uint64_t>(p.rows);
  p.fleet.seed = static_cast<std::uint64_t>(p.seed);
  if (p.input.empty() && p.speed != 0 && (p.speed < 1 || p.speed > 1e6))
    return Error{Code::invalid, "speed: expected 1 to 1000000 without a recording, or 0 for real time"};
  p.fleet.speed = std::max<std::int64_t>(1, static_cast<std::int64_t>(p.speed));
  if (const auto endpoint = config::parse_endpoint(p.mqtt); !endpoint)
    return Error{Code::invalid, "mqtt: " + endpoint.error().what};
  if (!p.admin.empty())
    if (const auto endpoint = config::parse_endpoint(p.admin); !endpoint)
      return Error{Code::invalid, "admin: " + endpoint.error().what};
  return Ok{};
}

void describe_source(config::Settings& s, Profile& p) {
  s.add("kind", p.kind,
        "what the devices do: plain sends events without numbers; numbered adds them; ring also keeps each event until "
        "the agent confirms it",
        "loses nothing")
      .choices = {"plain", "numbered", "ring"};
  s.add("topic", p.topic, "MQTT topic of a device's events; {device} stands for its name",
        "what the mapping edgelog-devices reads");
  s.add("ring", p.ring, "events that a device can store", "a small flash").range = {1, 1 << 20};
  s.add("ring_in_flight", p.ring_in_flight, "unconfirmed events that a ring sends at once",
        "avoids a flood when an agent returns")
      .range = {1, 32};
  s.add("with_boot", p.with_boot, "numbered devices: add a boot number, which changes with each restart",
        "tells a repeat from a restart");
  s.add("boot", p.boot, "first boot number; 0: the current time in ms", "new at every start").range = {
      0, (std::int64_t{1} << 53) - 1};
  s.add("ring_survives_reboot", p.ring_survives_reboot, "stored events and their numbers survive a device's restart",
        "as in flash memory");
  s.add("when_full", p.when_full,
        "when a device's storage is full: wait holds the source back, lose drops the oldest event",
        "a replay is complete")
      .choices = {"wait", "lose"};
  s.add("resend", p.resend, "a ring resends an unconfirmed event after this time, then doubles it",
        "longer than the agent takes to commit")
      .range = {1'000'000, std::numeric_limits<std::int64_t>::max()};
  s.add("resend_most", p.resend_most, "maximum time between two resends", "finds a returning agent soon");
}

void describe_model(config::Settings& s, Profile& p) {
  auto& f = p.fleet;
  auto& q = f.quirks;
  s.add("seed", p.seed, "seed of the model's randomness", "the same events each time");
  s.add("duration", f.duration, "how long the model makes events; stored events are still delivered after it",
        "a short look");
  s.add("model.prefix", f.prefix, "prefix of all device names", "one site needs none");
  s.add("model.real_clock", p.real_clock,
        "the devices' clocks show the real time, not the model's, which begins on 2026-01-05",
        "the same events each time");
  s.add("model.thermostats", f.thermostats, "rooms with a thermostat", "a small office").range = {0, 1'000'000};
  s.add("model.interval_ms", f.thermostat.interval_ms, "time between two reports of a room, in ms of model time",
        "a usual interval")
      .range = {1'000, 86'400'000};
  s.add("model.stuck_per_million", f.thermostat.stuck_per_million,
        "reports per million after which a valve sticks open", "some rooms overheat");
  s.add("model.buildings", f.buildings, "buildings with doors and people", "one site").range = {0, 10'000};
  s.add("model.doors", f.building.doors, "doors per building", "a small office").range = {1, 10'000};
  s.add("model.people", f.building.people, "people per building", "a small office").range = {0, 1'000'000};
  s.add("quirks.clock_offset_ms", q.clock_offset_ms, "maximum error of a device's clock, in ms", "devices without NTP");
  s.add("quirks.clock_drift_ppm", q.clock_drift_ppm, "maximum drift of a device's clock, in ppm", "cheap crystals");
  s.add("quirks.clock_unset_per_thousand", q.clock_unset_per_thousand,
        "devices per thousand whose clock stands in 2012 for an hour", "real devices do this");
  s.add("quirks.repeat_per_million", q.repeat_per_million, "events per million that are published twice",
        "real devices do this");
  s.add("quirks.silence_per_million", q.silence_per_million,
        "events per million after which a device is silent, then sends all it has stored", "real devices do this");
  s.add("quirks.silence_most_ms", q.silence_most_ms, "longest silence, in ms of model time", "an hour").range = {
      1, 1'000'000'000};
  s.add("quirks.reboot_per_million", q.reboot_per_million, "events per million after which a device restarts",
        "brown-outs");
}

}  // namespace

void describe(config::Settings& s, Profile& p) {
  s.add("mqtt", p.mqtt, "host:port of the site's MQTT server", "the usual port on this machine");
  s.add("user", p.user, "MQTT user name", "empty: none");
  s.add("password_file", p.password_file, "file with the MQTT password in its first line",
        "empty: none; keeps the password out of the configuration");
  s.add("client_id", p.client_id, "MQTT client id; each connection appends its number",
        "enough for one process per server");
  s.add("connections", p.connections, "MQTT connections that the devices share", "enough for 10,000 events/s").range = {
      1, 64};
  s.add("in_flight_max", p.in_flight_max, "maximum unacknowledged messages per connection",
        "the server's own limit is usually lower and holds too")
      .range = {1, 65'535};
  describe_source(s, p);
  s.add("input", p.input, "files of a recording to replay, in order; empty: the model makes events",
        "works without any file")
      .names_files = true;
  s.add("part", p.part, "K/N: play only the Kth of N parts of the devices, by a hash of their names", "all devices");
  s.add("speed", p.speed,
        "how many times faster than recorded, or than the clock; 0: a recording as fast as possible, the model in real "
        "time",
        "recordings are long");
  s.add("rows", p.rows, "maximum rows of the recording, counted over all parts; 0: all", "the whole recording")
      .range = {0, std::numeric_limits<std::int64_t>::max()};
  s.add("rate", p.rate, "maximum events per second of a recording; 0: unlimited", "unconfirmed events limit it already")
      .range = {0, 10'000'000};
  describe_model(s, p);
  s.add("ledger", p.ledger, "file that gets a line for every event made or lost; empty: none", "only tests compare it");
  s.add("drain", p.drain, "maximum time at the end to wait for confirmations; 0: unlimited",
        "ends only when every event is confirmed");
  s.add("admin", p.admin, "host:port of /metrics; empty: none", "several can run on one machine");
  s.nested(replay_sample, [&p](const config::Table& root) { return read_replay(root, p.replay); });
  s.check([&p] { return check(p); });
}

BusConfig bus_config(const Profile& p, const std::string& password, std::uint64_t boot) {
  BusConfig bus;
  const auto endpoint = config::parse_endpoint(p.mqtt);
  ASSERT(endpoint);  // check() has read it
  bus.mqtt.host = endpoint->host;
  bus.mqtt.port = endpoint->port;
  bus.mqtt.client_id = p.client_id;
  bus.mqtt.user = p.user;
  bus.mqtt.password = password;
  bus.mqtt.in_flight_max = static_cast<std::size_t>(p.in_flight_max);
  bus.connections = static_cast<std::size_t>(p.connections);
  bus.topic = p.topic;
  bus.outbox.kind = p.kind == "plain" ? SourceKind::plain : p.kind == "ring" ? SourceKind::ring : SourceKind::numbered;
  bus.outbox.capacity = static_cast<std::size_t>(p.ring);
  bus.outbox.in_flight = static_cast<std::uint32_t>(p.ring_in_flight);
  bus.outbox.backoff = {p.resend, std::max(p.resend, p.resend_most)};
  // MQTT 5, 4.4: without a ring's confirmations, nothing is sent again on a connection that lives.
  if (bus.outbox.kind != SourceKind::ring) bus.outbox.backoff = {seconds(86'400), seconds(86'400)};
  bus.with_boot = p.with_boot || p.kind == "ring";
  bus.boot = boot;
  bus.ring_survives_reboot = p.ring_survives_reboot;
  bus.wait_when_full = p.when_full == "wait";
  bus.seed = static_cast<std::uint64_t>(p.seed);
  return bus;
}

}  // namespace edgelog::firmware
