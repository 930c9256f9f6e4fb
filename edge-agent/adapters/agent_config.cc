#include "edge-agent/adapters/agent_config.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>

#include "common/base/log.h"
#include "common/io/files.h"
#include "common/net/tls_context.h"
#include "common/uplink/names.h"
#include "edge-agent/adapters/agent_config_checks.h"
#include "edge-agent/adapters/agent_config_commands.h"
#include "edge-agent/adapters/agent_config_link.h"
#include "edge-agent/adapters/enrolment/enrolment.h"
#include "edge-agent/adapters/enrolment/inputs_max.h"
#include "edge-agent/adapters/enrolment/manage_command.h"
#include "edge-agent/adapters/enrolment/site_proxy.h"
#include "edge-agent/mapping/mapping_file.h"
#include "edge-agent/mapping/topic_filters.h"
#include "edge-agent/mappings/shipped.h"

namespace edgelog::agent {
namespace {

using config::Table;

constexpr const char* inputs_sample = R"toml([[input]]
name = "site"                # in metrics and logs; under a new name, it goes on where it stopped
kind = "mqtt"                # mqtt-proxy (devices connect to it), mqtt (it subscribes), http, stdin or socket
mapping = "json"             # one that ships, by its name (docs/connect/mappings.md: zigbee2mqtt, shelly...), or a path
host = "127.0.0.1"           # of the site's MQTT server
port = 1883
# user = "agent"
# password_file = "site.password"
# filters = ["events/#"]     # default: what the mapping's patterns need
# listen = "0.0.0.0:1883"    # mqtt-proxy: where devices connect instead of to the site's MQTT server
# server = "127.0.0.1:1884"  # mqtt-proxy: that server, to which every packet passes; instead of host and port
# users_file = "mqtt.users"  # with server = "none", the agent answers devices itself, and these users may log in;
                             # `edgelog-agent listen` or mosquitto_passwd writes the file
# check_access = true        # mqtt-proxy: store only what the server accepts; events then pass with QoS 1 at least
# ca_file = "site-ca.pem"    # TLS to the site's MQTT server; tls = true trusts the system's CAs instead
# certificate_file = "agent.pem"     # with key_file. mqtt: for that server; mqtt-proxy: devices connect with TLS
# client_ca_file = "devices-ca.pem"  # mqtt-proxy: devices need a certificate that this CA signed
# session_expiry = "30d"     # how long the server keeps messages for an agent that is away; default: unlimited
# path = "/run/edgelog/agent.sock"   # of a socket
# time_zone = "Europe/Amsterdam"     # of devices that send local times (Tasmota); "localtime": this machine's
# base_topic = "home/z2m"    # where devices publish, if that is not the mapping's usual topic
# charset = "gb18030"        # of all its messages, if that is not UTF-8
# hide_secrets = false       # true: also leave out topics that are named like a secret, and secrets that a rule names
# token_file = "http.token"  # http: devices send it as a bearer token; user and password_file ask for a basic login.
                             # listen is where they post; certificate_file and key_file turn on TLS
# files = "skip"             # http: "keep" adds the pictures of a multipart body to its event
# query = "skip"             # http: "keep" adds the query's fields to the events of a body
# anonymous = false          # http, mqtt-proxy: true opens it beyond this machine without a login
# accept_get = false         # http: a GET is an event too, for devices that can only call a URL
# body_bytes_max = "16MiB"   # http: the largest request; each event in it is limited by message_bytes_max

[stream.doors]
linger = "0s"                # a batch waits this long for more events; 0s: only while another one is on its way
bytes = "256MiB"             # unacknowledged events, at most; when_full says what then happens
age = "400d"                 # of what was never published, counted anew when the agent starts
keep_delivered = "3d"        # of contact with the log, to refill a restored server; "0s" keeps no copies
priority = 10                # the greater goes first
when_full = "block"          # block: senders wait, and nothing is lost here; or drop-oldest, or drop-newest.
                             # The default is block, but drop-oldest if all inputs are sockets. Without this
                             # line, subscribers and QoS 0 use the log's free room, and then drop with a gap

# [[command]]                # without such a table, the site accepts no command (docs/connect/commands.md)
# topic = "setpoints"        # the Kafka topic
# devices = ["office-*"]
# publish = "zigbee2mqtt/{device}/set"
# fields.occupied_heating_setpoint = { min = 12, max = 24 }   # or { one_of = ["ON", "OFF"] }, or { boolean = true }
# expires = "1m"             # an older command is not published
# latest = false             # true: a command sets a state, and after an outage only each device's newest is published
# input = "site"             # the MQTT input that reaches the devices, if there are several
# logins = ["thermostat"]    # with server = "none": the users who may get these commands
)toml";

// A folder beside the file may well have the name of a mapping that ships. The package has the shipped mappings as
// files too, and an upgrade replaces or removes those, so their paths count as their names.
std::string locate_mapping(const Table& table, const std::string& name_or_path) {
  if (find_shipped_mapping(name_or_path)) return name_or_path;
  const std::filesystem::path path = table.locate(name_or_path);
  const auto shipped = find_shipped_mapping(path.stem().string());
  if (!shipped || !path.parent_path().string().ends_with("/edgelog/mappings")) return path;
  const auto text = io::read_file(path);
  return !text || *text == *shipped ? path.stem() : path;
}

void read_mapping_options(const Table& table, InputConfig& input) {
  input.mapping_options = {table.text("base_topic", ""), table.text("charset", ""),
                           table.boolean("hide_secrets", false)};
  if (const Status applied = apply_options(input.mapping_options, input.mapping); !applied) {
    const std::string& what = applied.error().what;
    table.refuse(what.substr(0, what.find(':')), what.substr(what.find(':') + 2));
  }
}

// Null if it is refused.
const InputKind* read_input_kind(const Table& table) {
  std::vector<std::string> names, listening;
  for (const InputKind* kind : input_kinds) {
    names.emplace_back(kind->name);
    if (kind->listens) listening.emplace_back(kind->name);
  }
  const std::string name = table.has("kind") ? table.choice("kind", "", names) : std::string(subscriber_kind.name);
  const auto kind = std::ranges::find(input_kinds, name, &InputKind::name);
  if (kind == input_kinds.end()) return nullptr;
  if ((*kind)->listens || !table.has("listen")) return *kind;
  table.refuse("kind", fmt::format(R"("{}", since the input has the key listen)", fmt::join(listening, R"(" or ")")));
  return nullptr;
}

void read_input(const Table& table, AgentConfig& config) {
  InputConfig input;
  input.kind = read_input_kind(table);
  if (input.kind == nullptr) {
    for (const std::string& key : table.keys()) table.ignore(key);  // Only the kind says which of them are right.
    return;
  }
  input.name = table.text("name", std::string(input.kind->name));
  for (const auto& other : config.inputs)
    if (other.name == input.name)
      table.refuse("name", fmt::format("a name that no other input has, not '{}'", input.name));
  const std::string mapping = table.text("mapping", "json");
  input.mapping_source = locate_mapping(table, mapping);
  input.mapping_is_file = !find_shipped_mapping(input.mapping_source);
  auto found = find_mapping(input.mapping_source);
  if (found)
    input.mapping = std::move(*found);
  else
    table.refuse("mapping", fmt::format("a mapping: {}", found.error().what));
  if (!table.has("mapping") && input.kind != &http_kind)
    input.mapping.retired = {"an [[input]] without `mapping`",
                             R"(mapping = "json", or "plain-json" for the former events)"};
  read_mapping_options(table, input);
  input.host = table.text("host", "127.0.0.1");
  input.port = static_cast<std::uint16_t>(table.integer("port", 1883, {1, 65535}));
  input.user = table.text("user", "");
  input.password = table.text("password", "");
  if (const std::string file = table.file("password_file"); !file.empty()) {
    auto secret = config::read_secret(file);
    if (secret)
      input.password = *secret;
    else
      table.refuse("password_file", fmt::format("a readable file: {}", secret.error().what));
  }
  input.filters = table.texts("filters", {});
  for (const auto& filter : input.filters)
    if (!valid_filter(filter)) table.refuse("filters", fmt::format("MQTT topic filters, not '{}'", filter));
  input.filters = without_covered(input.filters);
  input.session_expiry = table.duration("session_expiry", input.session_expiry);
  input.path = table.text("path", "");
  if (input.kind->read_settings != nullptr) input.kind->read_settings(table, input);
  if (const std::string zone = table.text("time_zone", ""); !zone.empty()) {
    input.time_zone = zone;
    input.mapping.time.zone = TimeZone::load(zone);
    if (!input.mapping.time.zone)
      table.refuse("time_zone", fmt::format("a time zone such as \"Europe/Amsterdam\", not '{}'", zone));
  }
  if (found)
    for (const Objection& objection : objections(input, config.inputs)) table.refuse(objection.key, objection.expected);
  config.inputs.push_back(std::move(input));
}

StreamSettings read_stream(const Table& table, const StreamSettings& defaults) {
  StreamSettings stream = defaults;
  stream.linger = table.duration("linger", stream.linger);
  stream.bytes_max = table.bytes("bytes", config::ByteSize{stream.bytes_max}).value();
  stream.age_max = table.duration("age", stream.age_max);
  stream.keep_delivered = table.duration("keep_delivered", stream.keep_delivered);
  stream.priority = static_cast<std::int32_t>(table.integer("priority", stream.priority, {-1000, 1000}));
  const std::string full = table.choice("when_full", "block", {"drop-oldest", "drop-newest", "block"});
  stream.borrows = !table.has("when_full");
  stream.when_full = full == "block"         ? WhenFull::block
                     : full == "drop-newest" ? WhenFull::drop_newest
                                             : WhenFull::drop_oldest;
  return stream;
}

Status read_lists(const Table& root, AgentConfig& config) {
  config.inputs.clear();
  config.core.streams.clear();
  config.core.defaults.linger = config.linger;
  config.core.defaults.keep_delivered = usual_keep_delivered;
  config.stdin_mapping = locate_mapping(root, config.stdin_mapping);
  const auto inputs = root.tables("input");
  if (inputs.size() > inputs_max) root.refuse("input", fmt::format("at most {} inputs", inputs_max));
  for (const Table& input : inputs) read_input(input, config);
  read_commands(root, config);
  for (const auto& [name, table] : root.named_tables("stream")) {
    if (!uplink::valid_topic(name)) root.refuse("stream", fmt::format("a Kafka topic, not '{}'", name));
    config.core.streams[name] = read_stream(table, config.core.defaults);
    if (!table.has("linger")) config.streams_without_linger.push_back(name);
    if (!table.has("when_full")) config.streams_without_when_full.push_back(name);
  }
  return Ok{};
}

// A configuration of a version that allowed less still starts.
void raise_log_bound(std::int64_t& bytes) {
  constexpr std::int64_t least = 64 << 20;
  if (bytes >= least) return;
  LOG(warning, "log_bytes_max: {} is too small; using {}", bytes, least);
  bytes = least;
}

Status apply_size_limits(AgentConfig& config) {
  const std::int64_t message = config.message_bytes_max.value();
  if (config.log_bytes_max.value() > 0) config.core.log_bytes_max = config.log_bytes_max.value();
  raise_log_bound(config.core.log_bytes_max);
  if (config.core.log_bytes_max < messages_per_log_min * message)
    return Error{Code::invalid,
                 fmt::format("log_bytes_max: expected at least {} times message_bytes_max", messages_per_log_min)};
  // A dead letter has up to 16 KiB of payload, each byte of which may take six. An event also has a key and headers.
  config.core.event_bytes_max = static_cast<std::int32_t>(std::max<std::int64_t>(message + (4 << 10), 128 << 10));
  return Ok{};
}

// Files, MQTT and HTTP senders keep what is not acknowledged. A program that writes to a socket would hang instead.
void choose_when_full(AgentConfig& config) {
  const auto is_socket = [](const InputConfig& one) { return one.kind->senders_hang; };
  const bool only_sockets =
      !config.inputs.empty() && std::all_of(config.inputs.begin(), config.inputs.end(), is_socket);
  const WhenFull usual = only_sockets ? WhenFull::drop_oldest : WhenFull::block;
  config.core.defaults.when_full = usual;
  config.core.defaults.borrows = true;
  for (const std::string& name : config.streams_without_when_full) config.core.streams.at(name).when_full = usual;
}

Status choose_proxy(AgentConfig& config) {
  auto chosen = SiteProxy::choose(config.uplink_proxy, config.uplink_tls.on, config.data);
  TRY(chosen);
  config.proxy = std::move(chosen->proxy);
  return Ok{};
}

Status check_renewal(const AgentConfig& config) {
  for (const std::string& address : config.uplink_enrol) {
    if (const auto endpoint = config::parse_endpoint(address); !endpoint)
      return Error{Code::invalid, fmt::format("uplink.enrol: expected {}, got \"{}\"", endpoint.error().what, address)};
    if (config.uplink_tls.ca_file.empty() || config.uplink_tls.certificate_file.empty())
      return Error{Code::invalid, "uplink.enrol: expected uplink.ca_file and uplink.certificate_file too"};
  }
  return Ok{};
}

Status check_manage(AgentConfig& config) {
  config.manage.enabled = config.manage.enabled || is_switched_to_managed(config.data);
  for (const std::string& address : config.manage.servers)
    if (const auto endpoint = config::parse_endpoint(address); !endpoint)
      return Error{Code::invalid,
                   fmt::format("manage.servers: expected {}, got \"{}\"", endpoint.error().what, address)};
  return Ok{};
}

Status check(AgentConfig& config) {
  if (!uplink::valid_agent_id(config.id))
    return Error{Code::invalid, fmt::format("id: expected 1 to 64 of a-z 0-9 . _ -, got '{}'", config.id)};
  if (config.data.empty()) return Error{Code::invalid, "data: expected a folder, got \"\""};
  const auto admin = config::parse_endpoint(config.admin);
  if (!admin)
    return Error{Code::invalid, fmt::format("admin: expected {}, got \"{}\"", admin.error().what, config.admin)};
  config.admin_endpoint = *admin;
  TRY(check_logins(config));
  if (config.site.empty()) config.site = config.id;
  if (config.site.size() > 64 || !is_utf8(config.site))
    return Error{Code::invalid, "site: expected at most 64 bytes of UTF-8"};
  if (!config.uplink_password_file.empty()) {
    auto secret = config::read_secret(config.uplink_password_file);
    if (!secret) return std::move(secret).error();
    config.uplink_password = *secret;
  }
  auto servers =
      parse_servers(config.uplink_servers, config.uplink_host, static_cast<std::uint16_t>(config.uplink_port));
  if (!servers) return std::move(servers).error();
  config.servers = std::move(*servers);
  io::TlsOptions& tls = config.uplink_tls;
  tls.on = tls.on || !tls.ca_file.empty() || !tls.certificate_file.empty();
  if (auto trouble = io::check_tls_files(tls); !trouble.empty()) return Error{Code::invalid, "uplink." + trouble};
  for (const std::string& sentence : doubled_inputs(config.inputs)) LOG(warning, "the inputs {}", sentence);
  TRY(check_renewal(config));
  TRY(check_manage(config));
  TRY(choose_proxy(config));
  if (!config.stdin_mapping.empty()) {
    auto mapping = find_mapping(config.stdin_mapping);
    if (!mapping) return Error{Code::invalid, fmt::format("stdin: expected a mapping: {}", mapping.error().what)};
    for (const auto& input : config.inputs)
      if (input.name == "stdin") return Error{Code::invalid, "stdin: there is an input of that name already"};
    InputConfig input;
    input.kind = &stdin_kind;
    input.name = stdin_kind.name;
    input.mapping = std::move(*mapping);
    input.mapping_source = config.stdin_mapping;
    input.mapping_is_file = !find_shipped_mapping(input.mapping_source);
    for (const Objection& objection : objections(input, config.inputs))
      return Error{Code::invalid, fmt::format("stdin: expected {}", objection.expected)};
    config.inputs.push_back(std::move(input));
  }
  for (const InputConfig& input : config.inputs)
    if (const std::string stream = impossible_stream(input.mapping, config.site); !stream.empty())
      return Error{Code::invalid, fmt::format("site: expected a name of which mapping {} can make a Kafka topic, not "
                                              "'{}': that makes '{}'",
                                              input.mapping.name, config.site, stream)};
  if (config.drain.value() > 0 && (config.inputs.size() != 1 || !config.inputs[0].kind->ends))
    return Error{Code::invalid, "drain: expected stdin as the only input; other inputs never end"};
  TRY(apply_size_limits(config));
  choose_when_full(config);
  apply_link(config);
  TRY(complete_commands(config));
  // What waits in memory for its round; a small machine has little of it.
  config.core.round_bytes = 512 << 10;
  config.core.pending_bytes_max = 2 << 20;
  config.core.deletion_linger = seconds(300);
  config.core.agent = config.id;
  return Ok{};
}

std::string use_enrolment(AgentConfig& config) {
  const EnrolmentFiles files = enrolment_files(config.data);
  if (!files.may_exist()) return {};
  config.uplink_tls.ca_file = files.ca;
  config.uplink_tls.certificate_file = files.certificate;
  config.uplink_tls.key_file = files.key;
  return files.settings;
}

void describe_uplink(config::Settings& settings, AgentConfig& config) {
  settings.add("uplink.host", config.uplink_host, "the cloud's MQTT server; each address of a name counts as one",
               "loopback: safe by default");
  settings.add("uplink.port", config.uplink_port, "its port", "MQTT's own").range = {1, 65535};
  settings.add("uplink.servers", config.uplink_servers, "several servers, as HOST or HOST:PORT, instead of uplink.host",
               "the agent uses one, and takes the next when that one fails");
  settings
      .add("uplink.keep_alive", config.uplink_keep_alive,
           "MQTT keep-alive; a batch must cross the link within this time",
           "0s: 150s, or 230s on a metered link, or what message_bytes_max takes at 500 kbit/s if that is longer")
      .range = {0, seconds(65'535).value()};
  settings.add("uplink.proxy", config.uplink_proxy,
               "HTTP proxy for enrolment, renewal and uplink, as http://[USER:PASSWORD@]HOST:PORT, or none",
               "empty: $https_proxy or $HTTPS_PROXY, or else the proxy that `edgelog-agent enrol` used");
  settings.add("uplink.user", config.uplink_user, "user name there",
               "empty: the agent's id, as the ACL patterns want it");
  settings.add("uplink.password", config.uplink_password, "password there", "empty: none");
  settings.add("uplink.password_file", config.uplink_password_file, "file with the password in its first line",
               "empty: none; better than a password that every user of the machine can read");
  settings.add("uplink.tls", config.uplink_tls.on, "whether the connection is encrypted",
               "set by the files below; alone, it trusts the certificates that this system trusts");
  settings.add("uplink.ca_file", config.uplink_tls.ca_file,
               "the CA that signed the server's certificate, in PEM format",
               "deploy/mosquitto.py cloud --tls-port makes it: ca.pem");
  settings.add("uplink.certificate_file", config.uplink_tls.certificate_file, "this agent's certificate, in PEM format",
               "with it the server needs no password: ID.pem");
  settings.add("uplink.key_file", config.uplink_tls.key_file, "the certificate's private key, in PEM format", "ID.key");
  settings.add("uplink.enrol", config.uplink_enrol,
               "enrolment services, as HOST:PORT, that renew certificate_file and ca_file; the agent rewrites both",
               "empty: no renewal; `edgelog-agent enrol` sets this, the servers and the three files");
  settings.second_file([&config] { return use_enrolment(config); });
}

void describe_manage(config::Settings& settings, ManageConfig& manage) {
  settings.add("manage.enabled", manage.enabled,
               "whether the servers may change mappings and streams here, and read the log (docs/operate/fleet.md)",
               "a site opts in; `edgelog-agent manage on` does the same");
  settings.add("manage.servers", manage.servers, "more MQTT servers, as HOST:PORT, at which an order may subscribe",
               "empty: only those of the inputs in this file");
  settings.add("manage.payloads", manage.payloads, "whether `edgelog agent try` may show what devices sent",
               "the servers get those events anyway");
  settings.add("manage.ca_file", manage.ca_file, "the CA whose key signs orders, in PEM format",
               "empty: uplink.ca_file");
}

}  // namespace

Result<Mapping> find_mapping(const std::string& name_or_path) {
  if (const auto shipped = find_shipped_mapping(name_or_path)) return read_shipped_mapping(name_or_path, *shipped);
  std::error_code error;
  if (!std::filesystem::exists(name_or_path, error))
    return Error{Code::not_found, fmt::format("{}, or the path of a file", shipped_mapping_names())};
  return load_mapping(name_or_path, find_shipped_mapping);
}

void describe_settings(config::Settings& settings, AgentConfig& config) {
  config::Setting& id =
      settings.add("id", config.id, "the agent's name: its MQTT user name, and where its producer ids come from",
                   "no default: two agents of one name would break each other's streams; enrolment sets it");
  id.required = true;
  id.remedy = "on a new site, run `edgelog-agent enrol CODE`";
  settings.add("site", config.site, "first part of every key, site/device", "empty: the agent's id");
  settings.add("data", config.data, "folder of the durable log", "beside where it was started");
  settings.add("admin", config.admin, "host:port of /healthz, /readyz, /metrics and the page of status",
               "loopback; port 0: any free one, which the log names");
  describe_uplink(settings, config);
  describe_manage(settings, config.manage);
  settings
      .add("message_bytes_max", config.message_bytes_max, "largest message that an input takes",
           "under every limit on the way: Mosquitto's packet size, the topic's max.message.bytes; "
           "docs/connect/inputs.md says "
           "how to raise them")
      .range = message_bytes_range;
  settings
      .add("idempotency_keys_max", config.core.receipts_max,
           "how many of the newest Idempotency-Key headers are remembered, and how many identities of each input",
           "16 bytes of memory each: 2 MiB")
      .range = {1, 1 << 24};
  settings.add("dead_letters", config.dead_letters, "whether what cannot be read goes to edgelog.dead-letters",
               "nothing is dropped in silence; without, it is counted, and a numbered device goes on behind it");
  settings.add(
      "stdin", config.stdin_mapping,
      "a mapping: read stdin too, JSON objects or an array of them; the agent exits when all of it is stored here",
      "empty: stdin is not read");
  settings.add(
      "drain", config.drain,
      "wait at most this long for room while reading stdin, and afterwards until the log has every event; exit code 1 "
      "if it does not",
      "0: wait for room without limit, and not for the log; the agent sends the rest when it runs again");
  settings
      .add("log_bytes_max", config.log_bytes_max, "bound of the log on disk, all streams; 0: a share of the disk",
           "0: half of the disk's free space at the site's first start, at most 8 GiB, or 1 GiB at a site that began "
           "before 0.11; a value below 64 MiB counts as 64 MiB")
      .range = {0, std::int64_t{1} << 50};
  settings
      .add("round_linger", config.core.round_linger, "how long a round waits for more events before it is written",
           "a device's message is confirmed after it at the latest, except on flash; a due batch, 16 messages or 512 "
           "KiB do not wait")
      .range = {0, 10'000'000'000};
  settings.add(
      "linger", config.linger,
      "how long a batch waits for more events, where [stream.NAME] says nothing; 0s: it goes at once, or when the "
      "batch before it is answered; a burst of readings waits up to 10 ms; on a full link, urgent streams wait less",
      "the least delay; with 1s, a link that is paid by the byte carries a tenth");
  settings
      .add("link", config.link,
           "metered: events linger 5 minutes, except in streams that may hold doors or alarms, and an idle site "
           "reports once an hour; a linger that you set still counts",
           "every event goes at once, and an idle site reports every 15 minutes")
      .choices = {"normal", "metered"};
  settings
      .add("flash", config.flash,
           "true: commit 1 to 5 times a second, to spare an SD card; doors, alarms and senders that have stopped to "
           "wait "
           "still commit at once",
           "auto: true if the data folder is on an SD card or eMMC")
      .choices = {"auto", "true", "false"};
  settings
      .add("compression", config.compression, "the codec of batches, on the link and in the log",
           "every Kafka client reads gzip as installed; zstd saves up to a fifth of a busy site's bytes")
      .choices = {"gzip", "zstd"};
  describe_commands(settings, config);
  settings.nested(inputs_sample, [&config](const Table& root) { return read_lists(root, config); });
  settings.check([&config] { return check(config); });
}

}  // namespace edgelog::agent
