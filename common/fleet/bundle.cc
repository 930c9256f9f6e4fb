#include "common/fleet/bundle.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/uplink/names.h"

namespace edgelog::fleet {
namespace {

using config::Table;

constexpr std::size_t bundle_inputs_max = 32, bundle_streams_max = 64, bundle_filters_max = 256;
constexpr Duration bundle_linger_max = seconds(3600);
constexpr std::array own_input_keys{
    "user",       "password",       "password_file",    "token",    "token_file",   "tls",
    "ca_file",    "client_ca_file", "certificate_file", "key_file", "path",         "files",
    "accept_get", "body_bytes_max", "session_expiry",   "query",    "check_access", "users_file"};

bool is_word(std::string_view text, std::string_view signs) {
  return !text.empty() && text.size() <= 64 && std::ranges::all_of(text, [&](char c) {
    return text::is_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || signs.find(c) != signs.npos;
  });
}

// The time zone library takes any other text for the path of a file.
bool is_zone_name(std::string_view name) { return is_word(name, "_+-/") && !name.starts_with('/'); }

class BundleReader {
 public:
  BundleReader(const Bundle& bundle, std::string path) : bundle_(bundle), path_(std::move(path)) {}

  BundleSettings read(const Table& root) {
    for (const std::string& key : root.keys())
      if (key != "input" && key != "stream") leave_to_site(root, key);
    for (const Table& table : root.tables("input")) read_input(table);
    for (const auto& [topic, table] : root.named_tables("stream")) read_stream(root.table("stream"), topic, table);
    if (settings_.inputs.size() > bundle_inputs_max) root.refuse("input", "at most 32 inputs");
    if (settings_.streams.size() > bundle_streams_max) root.refuse("stream", "at most 64 streams");
    return std::move(settings_);
  }

 private:
  // The message must not quote the value, which may be a password.
  static void leave_to_site(const Table& table, const std::string& key) {
    table.ignore(key);
    table.refuse("", fmt::format("no `{}` (line {}): a bundle sets mappings, filters and streams, and the rest belongs "
                                 "in the site's own file",
                                 key, table.lines(key).first));
  }

  std::string substituted(const Table& table, std::string_view key, std::string_view text) {
    std::string out;
    for (std::size_t open = text.find("${"); open != text.npos; open = text.find("${")) {
      const std::size_t close = text.find('}', open);
      if (close == text.npos) break;
      const std::string column = text::lower_case(text.substr(open + 2, close - open - 2));
      const auto value = bundle_.values.find(column);
      settings_.columns.insert(column);
      if (value == bundle_.values.end())
        table.refuse(key, fmt::format("a value for this site in the column `{}` of sites.csv", column));
      out.append(text.substr(0, open)).append(value == bundle_.values.end() ? "1" : value->second);
      text.remove_prefix(close + 1);
    }
    if (text.find("${") != text.npos) table.refuse(key, "a } after ${");
    return out.append(text);
  }

  std::optional<std::string> text_at(const Table& table, std::string_view key) {
    return table.has(key) ? std::optional(substituted(table, key, table.text(key, ""))) : std::nullopt;
  }

  // The table's own message would quote only ${NAME}.
  static void refuse_text(const Table& table, std::string_view key, const std::string& value, std::string expected) {
    if (value != table.text(key, "")) expected += fmt::format(" (sites.csv makes it \"{}\")", value);
    table.refuse(key, expected);
  }

  std::optional<std::uint16_t> port_at(const Table& table) {
    const auto given = table.scalar("port");
    if (!given) return std::nullopt;
    if (!std::holds_alternative<std::string>(*given))
      return static_cast<std::uint16_t>(table.integer("port", 0, {1, 65'535}));
    const std::string cell = text_at(table, "port").value_or("");
    // A column with empty cells is often saved with decimals.
    const auto port = text::to_number<std::uint16_t>(cell.ends_with(".0") ? cell.substr(0, cell.size() - 2) : cell);
    if (port.value_or(0) == 0) refuse_text(table, "port", cell, "a number from 1 to 65535");
    return port;
  }

  void read_filters(const Table& table, BundleInput& input) {
    if (!table.has("filters")) return;
    std::vector<std::string>& filters = input.filters.emplace();
    for (const std::string& filter : table.texts("filters", {}))
      filters.push_back(substituted(table, "filters", filter));
    if (filters.size() > bundle_filters_max) table.refuse("filters", "at most 256 filters");
  }

  void read_input(const Table& table) {
    for (const char* key : own_input_keys)
      if (table.has(key)) leave_to_site(table, key);
    BundleInput input;
    input.where = fmt::format("{}:{}", path_, table.lines("name").first);
    input.name = substituted(table, "name", table.required_text("name"));
    if (std::ranges::count(settings_.inputs, input.name, &BundleInput::name) > 0)
      table.refuse("name", "a name that no other input has");
    // Only the site knows the kinds of its version, and it refuses any but that of its own input.
    if (table.has("kind")) input.kind = table.text("kind", "");
    if (input.kind && !is_word(*input.kind, "-")) table.refuse("kind", "a kind of input, such as \"mqtt\"");
    input.host = text_at(table, "host");
    input.port = port_at(table);
    input.listen = text_at(table, "listen");
    input.server = text_at(table, "server");
    input.mapping = text_at(table, "mapping");
    if (input.mapping && !is_word(*input.mapping, "._-"))
      refuse_text(table, "mapping", *input.mapping,
                  "the name of a mapping that ships, or of a .toml file beside bundle.toml");
    input.time_zone = text_at(table, "time_zone");
    if (input.time_zone && !is_zone_name(*input.time_zone))
      refuse_text(table, "time_zone", *input.time_zone, "a time zone such as \"Europe/Amsterdam\"");
    read_filters(table, input);
    settings_.inputs.push_back(std::move(input));
  }

  void read_stream(const Table& all, const std::string& topic, const Table& table) {
    if (!uplink::valid_event_topic(topic)) all.refuse(topic, "the name of a topic for events");
    BundleStream& stream = settings_.streams.emplace_back();
    stream.where = fmt::format("{}:{}", path_, all.lines(topic).first);
    stream.topic = topic;
    if (table.has("linger")) stream.linger = table.duration("linger", {});
    if (stream.linger > bundle_linger_max) table.refuse("linger", "at most 1h");
    if (table.has("age")) stream.age = table.duration("age", {});
    if (table.has("keep_delivered")) stream.keep_delivered = table.duration("keep_delivered", {});
    if (table.has("bytes")) stream.bytes = table.bytes("bytes", {}).value();
    if (table.has("priority")) stream.priority = table.integer("priority", 0, {-1000, 1000});
    if (table.has("when_full"))
      stream.when_full = table.choice("when_full", "block", {"drop-oldest", "drop-newest", "block"});
  }

  const Bundle& bundle_;
  const std::string path_;
  BundleSettings settings_;
};

}  // namespace

Result<BundleSettings> read_bundle(const Bundle& bundle, const std::string& folder) {
  const std::string path = fmt::format("{}/{}", folder, bundle_file);
  const auto document = TAKE(config::Document::from_text(bundle.settings, path));
  BundleSettings settings = BundleReader(bundle, path).read(document.root());
  TRY(document.finish());
  return settings;
}

Result<config::Document> open_mapping_file(const Bundle& bundle, const std::string& file, const std::string& folder) {
  const std::string path = fmt::format("{}/{}", folder, file);
  const auto text = bundle.files.find(file);
  if (text == bundle.files.end()) return Error{Code::invalid, path + ": the bundle has no such file"};
  auto document = config::Document::from_text(text->second, path);
  TRY(document);
  const Table time = document->root().table("time");
  if (const std::string zone = time.text("zone", ""); !zone.empty() && !is_zone_name(zone))
    return Error{Code::invalid, fmt::format("{}:{}: time.zone: expected a time zone such as \"Europe/Amsterdam\"", path,
                                            time.lines("zone").first)};
  return document;
}

}  // namespace edgelog::fleet
