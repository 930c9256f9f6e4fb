#include "common/fleet/records.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "common/fleet/json_fields.h"
#include "common/json/builder.h"
#include "common/json/writer.h"
#include "common/text/strings.h"
#include "common/uplink/names.h"

namespace edgelog::fleet {
namespace {

constexpr std::array<std::string_view, 7> kind_names{"report", "order",     "labels", "question",
                                                     "answer", "forgotten", "upgrade"};
constexpr std::array<std::string_view, 6> state_names{"none", "waiting", "trial", "applied", "refused", "reverted"};
constexpr std::array<std::string_view, 7> upgrade_state_names{"none",    "downloading", "waiting", "trial",
                                                              "applied", "refused",     "reverted"};
constexpr std::size_t name_bytes_max = 64, sentence_bytes_max = 400;

std::string short_name(std::string_view name) { return json::quoted(cut_to(name, name_bytes_max)); }
std::string short_sentence(std::string_view text) { return json::quoted(cut_to(text, sentence_bytes_max)); }

// Appends as many as leave `out` within `bytes_max`.
void append_remarks(std::string& out, std::string_view name, const std::vector<Remark>& remarks,
                    std::size_t bytes_max) {
  out += fmt::format(R"(,"{}":[)", name);
  for (const Remark& remark : remarks) {
    const std::string one = fmt::format(R"({}{{"subject":{},"text":{}}})", out.ends_with('[') ? "" : ",",
                                        short_sentence(remark.subject), short_sentence(remark.text));
    if (out.size() + one.size() <= bytes_max) out += one;
  }
  out += ']';
}

void append_mappings(std::string& out, const std::map<std::string, std::string>& mappings, std::size_t bytes_max) {
  std::string members;
  for (const auto& [input, mapping] : mappings) {
    const std::string one =
        fmt::format("{}{}:{}", members.empty() ? R"(,"mappings":{)" : ",", short_name(input), short_name(mapping));
    if (out.size() + members.size() + one.size() < bytes_max) members += one;
  }
  if (!members.empty()) out += members + '}';
}

std::vector<Remark> remarks_in(const json::Object& report, std::string_view name) {
  std::vector<Remark> remarks;
  for (const json::Object& one : report.objects(name)) remarks.push_back({one.text("subject"), one.text("text")});
  return remarks;
}

void append_status(std::string& out, std::string_view name, const OrderStatus& status) {
  if (status.serial == 0) return;
  out += fmt::format(R"(,"{}":{{"serial":{},"bundle":{},"digest":{},"state":"{}","messages":{})", name, status.serial,
                     short_name(status.bundle), short_name(status.digest), name_of(status.state), status.messages);
  out += status.reason.empty() ? "}" : fmt::format(R"(,"reason":{}}})", short_sentence(status.reason));
}

OrderStatus status_in(const json::Object& fields) {
  const auto* const state = std::ranges::find(state_names, fields.text("state"));
  return {fields.integer("serial"),
          fields.text("bundle"),
          fields.text("digest"),
          state == state_names.end() ? OrderState::none : static_cast<OrderState>(state - state_names.begin()),
          fields.text("reason"),
          fields.integer("messages")};
}

// A site that has not consented pays for few bytes.
std::string upgrade_json(const UpgradeStatus& status) {
  json::Builder out;
  const auto name = [&](std::string_view field, const std::string& value) {
    if (!value.empty()) out.raw(field, short_name(value));
  };
  const auto number = [&](std::string_view field, std::int64_t value) {
    if (value != 0) out.integer(field, value);
  };
  name("processor", status.processor);
  name("key", status.key);
  if (!status.obstacle.empty()) out.raw("obstacle", short_sentence(status.obstacle));
  if (status.metered) out.boolean("metered", true);
  name("running", status.running.number);
  number("built", status.running.built);
  name("base", status.base);
  name("received", status.received);
  number("serial", status.serial);
  name("version", status.version);
  if (status.state != UpgradeState::none) out.text("state", name_of(status.state));
  if (!status.reason.empty()) out.raw("reason", short_sentence(status.reason));
  number("percent", status.percent);
  number("events", status.events);
  if (status.falls_back) out.boolean("falls_back", true);
  return out.json();
}

UpgradeStatus upgrade_in(const json::Object& fields) {
  const auto* const state = std::ranges::find(upgrade_state_names, fields.text("state"));
  return {fields.text("processor"),
          fields.text("key"),
          fields.text("obstacle"),
          fields.is_true("metered"),
          {fields.text("running"), fields.integer("built")},
          fields.text("base"),
          fields.text("received"),
          fields.integer("serial"),
          fields.text("version"),
          state == upgrade_state_names.end() ? UpgradeState::none
                                             : static_cast<UpgradeState>(state - upgrade_state_names.begin()),
          fields.text("reason"),
          fields.integer("percent"),
          fields.integer("events"),
          fields.is_true("falls_back")};
}

}  // namespace

std::string key_of(Kind kind, std::string_view agent) {
  return fmt::format("{}/{}", kind_names.at(static_cast<std::size_t>(kind)), agent);
}

std::optional<Key> parse_key(std::string_view key) {
  const auto* const kind = std::ranges::find(kind_names, text::take_until(key, '/'));
  if (kind == kind_names.end() || !uplink::valid_agent_id(key)) return std::nullopt;
  return Key{static_cast<Kind>(kind - kind_names.begin()), std::string(key)};
}

std::string_view name_of(OrderState state) { return state_names.at(static_cast<std::size_t>(state)); }

std::string_view name_of(UpgradeState state) { return upgrade_state_names.at(static_cast<std::size_t>(state)); }

std::string encode(const Report& report) {
  constexpr std::size_t closing_bytes = 16;
  std::string out =
      fmt::format(R"({{"version":{},"site":{},"host":{},"run":{},"managed":{})", short_name(report.version),
                  short_name(report.site), short_name(report.host), short_name(report.run), report.managed);
  if (report.written_bytes_per_day > 0)
    out += fmt::format(R"(,"written_bytes_per_day":{})", report.written_bytes_per_day);
  if (report.flash) out += R"(,"flash":true)";
  append_status(out, "running", report.running);
  append_status(out, "last", report.last);
  if (!report.upgrade.processor.empty()) out += R"(,"upgrade":)" + upgrade_json(report.upgrade);
  if (!report.input_coverage.empty()) out += R"(,"hearing":)" + report.input_coverage;
  append_remarks(out, "problems", report.problems, report_bytes_max - closing_bytes);
  append_mappings(out, report.mappings, report_bytes_max - closing_bytes);
  append_remarks(out, "notes", report.notes, report_bytes_max - closing_bytes);
  return out + '}';
}

std::optional<Report> decode_report(std::string_view json) {
  const auto fields = json.size() <= report_bytes_max ? json::Object::parse(json) : std::nullopt;
  if (!fields || fields->text("run").empty()) return std::nullopt;
  return Report{fields->text("version"),
                fields->text("site"),
                fields->text("host"),
                fields->text("run"),
                remarks_in(*fields, "problems"),
                remarks_in(*fields, "notes"),
                fields->is_true("managed"),
                status_in(fields->object("running")),
                status_in(fields->object("last")),
                fields->integer("written_bytes_per_day"),
                fields->is_true("flash"),
                upgrade_in(fields->object("upgrade")),
                std::string(fields->nested("hearing")),
                fields->object("mappings").texts()};
}

std::string encode_report_record(std::string_view report_json, std::int64_t received_ms, bool twin) {
  return fmt::format(R"({{"v":1,"received_ms":{},"twin":{},"hash":"{}","report":{}}})", received_ms, twin,
                     short_hash(report_json), report_json);
}

std::optional<ReportRecord> decode_report_record(std::string_view value) {
  const auto fields = json::Object::parse(value);
  if (!fields || fields->integer("v") != 1) return std::nullopt;
  auto report = decode_report(fields->nested("report"));
  if (!report) return std::nullopt;
  return ReportRecord{std::move(*report), fields->integer("received_ms"), fields->is_true("twin"),
                      fields->text("hash")};
}

std::string encode_labels(const Labels& labels) { return fmt::format(R"({{"v":1,"labels":{}}})", json_object(labels)); }

std::optional<Labels> decode_labels(std::string_view value) {
  const auto fields = json::Object::parse(value);
  if (!fields || fields->integer("v") != 1) return std::nullopt;
  return fields->object("labels").texts();
}

std::string short_hash(std::string_view document) {
  return fmt::format("{:012x}", uplink::sha256_prefix(document) >> 16);
}

}  // namespace edgelog::fleet
