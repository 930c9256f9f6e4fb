#include "edge-agent/adapters/try_command.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/text/lines.h"
#include "common/text/strings.h"
#include "edge-agent/adapters/agent_config.h"
#include "edge-agent/adapters/json_parser.h"
#include "edge-agent/agent/event_headers.h"
#include "edge-agent/mapping/hubs/entity_advice.h"
#include "edge-agent/mapping/json_text.h"
#include "edge-agent/mapping/mapping_review.h"
#include "edge-agent/mapping/translator.h"
#include "edge-agent/mappings/shipped.h"

namespace edgelog::agent {
namespace {

struct TryConfig {
  std::string mapping_name, site = "SITE", time_zone;
  config::ByteSize message_bytes_max{512 << 10};
  bool hex = false;
  MappingOptions options;
  Mapping mapping, shipped;  // the second as in MappingReview
};

// mosquitto_sub puts a space between topic and payload, and either may contain more.
std::size_t topic_length(std::string_view line, const Mapping& mapping) {
  const std::size_t json = std::min({line.find(" {"), line.find(" ["), line.find(" \"")});
  const bool within_text =
      json != std::string_view::npos && line[json + 1] == '"' && !is_one_value(line.substr(json + 1));
  if (json != std::string_view::npos && !within_text) return json;
  Captures captures;
  for (std::size_t space = line.find(' '); space != std::string_view::npos; space = line.find(' ', space + 1))
    if (line.find('/', space) == std::string_view::npos && mapping.match(line.substr(0, space), captures, true))
      return space;
  return std::min(line.find(' '), line.size());
}

class Trial {
 public:
  explicit Trial(const TryConfig& config)
      : hex_(config.hex),
        bytes_max_(static_cast<std::size_t>(config.message_bytes_max.value())),
        parser_(bytes_max_),
        translator_(config.mapping, config.site, bytes_max_,
                    [this](Bytes document, JsonObject& out) { return parser_.parse(document, out); }),
        review_(translator_.mapping(), config.shipped),
        filters_(config.mapping.filters()) {
    translator_.observe(review_);
  }

  int run() {
    text::Lines lines(4 * bytes_max_);
    char chunk[16 << 10];
    ssize_t got = 0;
    do {
      got = read(STDIN_FILENO, chunk, sizeof chunk);
      if (got > 0)
        lines.feed({chunk, static_cast<std::size_t>(got)});
      else
        lines.end();
      for (text::Line line; lines.next(line);) add_line(line.text);
      if (topic_.empty()) show_incomplete(io::boottime_now());
      std::fflush(stdout);
    } while (got > 0);
    show_message();
    while (show_incomplete(never)) continue;
    std::fflush(stdout);
    if (got < 0) LOG(error, "reading stdin failed");
    show_findings();
    LOG(info, "{} events, {} ignored, {} refused", events_, ignored_, refused_);
    return got == 0 && refused_ == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
  }

 private:
  void show_findings() {
    for (const std::string& entity : translator_.entities().unread()) LOG(warning, "not stored: {}", entity);
    for (const EntityAdvice& advice : advise_on(translator_.entities())) LOG(warning, "{}", advice.text(1000));
    for (const std::string& advice : {translator_.sparkplug().advice(), translator_.charset_advice()})
      if (!advice.empty()) LOG(warning, "{}", advice);
    for (const std::string& note : {translator_.secrets_advice(), translator_.sparkplug().unnamed_texts()})
      if (!note.empty()) LOG(info, "{}", note);
    for (const std::string& finding : review_.findings()) LOG(warning, "{}", finding);
    if (!unsubscribed_.empty())
      LOG(warning, "an input of the kind \"mqtt\" subscribes only to {}; for topics such as {}, give it `filters`",
          fmt::join(filters_, ", "), unsubscribed_);
  }

  // Indented JSON takes several lines.
  void add_line(std::string_view line) {
    if (trim_payload(line).empty()) return;
    const bool continues = line.find_first_of(" \t\"}]") == 0 || (line.starts_with('{') && topic_ != line_topic);
    if (!topic_.empty() && continues && payload_.size() <= bytes_max_) {
      payload_.append(1, '\n').append(line);
    } else {
      show_message();
      begin_message(trim_payload(line));
      line = payload_;
    }
    for (const char c : line) nesting_.step(c);
    if (nesting_.at_top() || payload_.find_first_of("{[") != 0) show_message();
  }

  void begin_message(std::string_view line) {
    nesting_ = {};
    if (line.starts_with('{') || line.starts_with('[')) {
      topic_ = line_topic;
      payload_ = line;
      return;
    }
    const std::size_t length =
        hex_ ? std::min(line.rfind(' '), line.size()) : topic_length(line, translator_.mapping());
    topic_ = line.substr(0, length);
    payload_ = line.substr(std::min(length + 1, line.size()));
    if (payload_ == "(null)") payload_.clear();  // how mosquitto_sub shows an empty one
  }

  void show_message() {
    if (topic_.empty()) return;
    if (const auto bytes = hex_ ? text::from_hex(payload_) : payload_) {
      const Payload payloads[] = {{as_bytes(*bytes)}};
      const auto messages = translator_.translate(topic_, payloads, false, io::wall_now());
      const bool of_entities = messages.size() > 1 && !translator_.entities().step().events.empty();
      for (const Translated& message : messages.subspan(of_entities ? 1 : 0)) show(message);
      translator_.entities().commit();
      translator_.sparkplug().births().take_changes();  // there is no log to keep them
      translator_.device_classes().take_changes();
      translator_.device_models().take_changes();
      translator_.device_classes().forget_missed_alarm();
    } else {
      show_refusal("the payload is not hexadecimal");
    }
    topic_.clear();
  }

  // Changes of Statestream that no further message has completed. False: there were none.
  bool show_incomplete(Instant now) {
    Entities& entities = translator_.entities();
    entities.complete(translator_.mapping(), now);
    for (const Translated& message : translator_.translate_events(entities.step().events, io::wall_now()))
      show(message);
    return !entities.commit().empty();
  }

  void show(const Translated& message) {
    switch (message.verdict) {
      case Mapped::Verdict::events: return show_events(message);
      case Mapped::Verdict::refused: return show_refusal(explain(message));
      case Mapped::Verdict::notice: return show_ignored("a device's notice about its ring");
      case Mapped::Verdict::ignored:
        return show_ignored("the mapping ignores this topic, or the payload holds nothing");
    }
  }

  std::string explain(const Translated& message) const {
    if (message.reason == reason_no_rule)
      return fmt::format("{}; the mapping reads {}", message.reason, fmt::join(translator_.mapping().filters(), ", "));
    if (message.detail.empty() || message.detail == topic_) return std::string(message.reason);
    return fmt::format("{} {}", message.reason, message.detail);
  }

  void show_events(const Translated& message) {
    EventHeaders made;
    std::vector<std::string> headers;
    for (const EventHeader& header : made.of(message))
      headers.push_back(edgelog::json::quoted(header.name) + ':' + edgelog::json::quoted(header.value));
    for (const MappedEvent& event : std::span(message.events).first(message.count))
      print(fmt::format(R"("stream":{},"key":{},"value":{},"headers":{{{}}})", edgelog::json::quoted(event.stream),
                        edgelog::json::quoted(event.key), event.value, fmt::join(headers, ",")));
    events_ += message.count;
    const auto brings = [&](const std::string& filter) { return filters_meet(filter, topic_); };
    if (!translator_.mapping().entities.used() && !topic_.empty() && std::ranges::none_of(filters_, brings))
      unsubscribed_ = topic_;
  }

  void show_refusal(std::string_view why) {
    print("\"refused\":" + edgelog::json::quoted(why));
    ++refused_;
  }

  void show_ignored(std::string_view why) {
    print("\"ignored\":" + edgelog::json::quoted(why));
    ++ignored_;
  }

  void print(std::string_view members) const {
    std::puts(fmt::format("{{\"topic\":{},{}}}", edgelog::json::quoted(topic_), members).c_str());
  }

  bool hex_;
  std::size_t bytes_max_;
  JsonParser parser_;
  Translator translator_;
  MappingReview review_;
  std::vector<std::string> filters_;
  std::string unsubscribed_;     // a topic that made events, and that no filter would bring
  std::string topic_, payload_;  // of the message being read; no topic: there is none
  JsonNesting nesting_;
  std::uint64_t events_ = 0, ignored_ = 0, refused_ = 0;
};

Status load_tried_mapping(TryConfig& config) {
  auto mapping = find_mapping(config.mapping_name);
  if (!mapping) return Error{Code::invalid, "mapping: expected a mapping: " + mapping.error().what};
  config.mapping = std::move(*mapping);
  if (const Status applied = apply_options(config.options, config.mapping); !applied) {
    std::string what = applied.error().what;
    return Error{Code::invalid, what.insert(what.find(':') + 1, " expected")};
  }
  const std::string& shipped = find_shipped_mapping(config.mapping_name) ? config.mapping_name : config.mapping.extends;
  if (auto base = find_mapping(shipped); base && apply_options(config.options, *base))
    config.shipped = std::move(*base);
  if (config.time_zone.empty()) return Ok{};
  config.mapping.time.zone = TimeZone::load(config.time_zone);
  if (config.mapping.time.zone) return Ok{};
  return Error{Code::invalid,
               fmt::format("time_zone: expected a name such as Europe/Amsterdam, got '{}'", config.time_zone)};
}

}  // namespace

int run_try_command(int argc, const char* const* argv) {
  TryConfig config;
  config::Settings settings(
      {"edgelog-agent try",
       "Reads the output of `mosquitto_sub -v` and prints each event that a mapping makes, or why there is none. "
       "At the end it names the fields that no message had, and the values that it could not convert. "
       "Stores and sends nothing. The exit code is 1 if a message was refused.",
       {R"(echo 'acme/hall/state {"t":215}' | edgelog-agent try --mapping acme.toml)",
        "mosquitto_sub -v -t '#' | edgelog-agent try --mapping zigbee2mqtt",
        "mosquitto_sub -F '%t %x' -t 'spBv1.0/#' | edgelog-agent try --mapping sparkplug --hex"}});
  settings.add("mapping", config.mapping_name, "name of a mapping that ships, or the path of a file", "no default")
      .required = true;
  settings.add("site", config.site, "first part of every key", "a placeholder");
  settings.add("time_zone", config.time_zone, "of devices that send local times", "empty: the mapping's");
  settings.add("base_topic", config.options.base_topic, "where devices publish", "empty: the mapping's usual topic");
  settings.add("charset", config.options.charset, "the encoding of all messages", "empty: the mapping's");
  settings.add("hide_secrets", config.options.hide_secrets, "also leave out topics that are named like a secret",
               "the mappings for makers' devices always do");
  settings.add("hex", config.hex, "payloads are hexadecimal", "only binary payloads need it");
  settings.add("message_bytes_max", config.message_bytes_max, "largest message", "the agent's default").range =
      message_bytes_range;
  settings.check([&config] { return load_tried_mapping(config); });
  if (const auto code = settings.start(argc, argv)) return *code;
  return Trial(config).run();
}

}  // namespace edgelog::agent
