#include "edge-agent/mapping/translator.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/hash.h"
#include "edge-agent/mapping/gap_record.h"
#include "edge-agent/mapping/json_text.h"
#include "edge-agent/mapping/mapping_lists.h"
#include "edge-agent/mapping/mapping_observer.h"
#include "edge-agent/mapping/payload_charset.h"
#include "edge-agent/mapping/payload_forms.h"
#include "edge-agent/mapping/payload_xml.h"
#include "edge-agent/mapping/sparkplug_secrets.h"
#include "edge-agent/mapping/standing_alarms.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t delivery_topic_bytes_max = 1024;
constexpr std::size_t reused_messages_max = 16, reused_delivery_bytes_max = 256 << 10;

// Equal states in one list are no repeats of each other: a button was pressed twice within a tick of the clock.
void number_equal_states(std::span<Translated> messages) {
  std::map<std::pair<std::string_view, std::uint64_t>, int> seen;
  for (Translated& message : messages) {
    if (!message.identity || !message.toggles || message.element.empty() || message.count == 0) continue;
    if (const int earlier = seen[{message.events.front().key, *message.identity}]++; earlier > 0)
      message.identity = fnv1a(std::to_string(earlier), *message.identity);
  }
}

}  // namespace

Translator::Translator(Mapping mapping, std::string site, std::size_t message_bytes_max, ParseJson parse)
    : mapping_(std::make_shared<const Mapping>(std::move(mapping))),
      site_(std::move(site)),
      message_bytes_max_(message_bytes_max),
      parse_(std::move(parse)) {
  object_.positions = mapping_->positions;
  entities_->announced().use(*mapping_);
}

std::shared_ptr<const Mapping> Translator::exchange(std::shared_ptr<const Mapping> mapping) {
  object_.positions = mapping->positions;
  if (mapping->entities.used()) entities_->announced().use(*mapping);
  return std::exchange(mapping_, std::move(mapping));
}

std::span<Translated> Translator::translate(std::string_view topic, std::span<const Payload> payloads, bool retained,
                                            WallMillis now) {
  topic_ = topic;
  now_ = now;
  count_ = bytes_in_ = bytes_out_ = 0;
  entities_->discard();
  for (const Payload& payload : payloads) {
    bytes_in_ += payload.bytes.size();
    if (!overflows()) translate_one(payload, retained);
  }
  translate_missed_alarm();
  number_equal_states(std::span(messages_).first(count_));
  if (overflows()) {
    count_ = 0;
    add_message({.bytes = payloads.front().bytes, .whole_bytes = bytes_in_, .converted = payloads.front().converted})
        .refuse(reason_too_large, fmt::format("(more than {} messages or {} bytes of events at once)",
                                              messages_per_delivery_max, message_bytes_max_ + list_growth_bytes_max));
  }
  for (Translated& message : std::span(messages_).first(count_))
    if (message.verdict == Mapped::Verdict::refused) add_advice(message);
  if (mapping_->republished.topic.empty()) release_parsed();  // nobody asks for last_parsed()
  return {messages_.data(), count_};
}

bool Translator::overflows() const {
  return count_ > messages_per_delivery_max || bytes_out_ > message_bytes_max_ + list_growth_bytes_max;
}

void Translator::release() {
  const bool large = bytes_in_ > reused_delivery_bytes_max;
  if (large || messages_.size() > reused_messages_max) std::vector<Translated>().swap(messages_);
  release_parsed();
}

void Translator::release_parsed() {
  if (bytes_in_ <= reused_delivery_bytes_max) return;
  std::string().swap(decoded_);
  std::string().swap(recoded_);
  std::string().swap(without_secrets_);
  parse_({}, object_);  // the parser frees a large buffer when it reads the next document
}

Translated& Translator::add_message(const Payload& payload) {
  if (messages_.size() == count_) messages_.emplace_back();
  Translated& message = messages_[count_++];
  message.verdict = Mapped::Verdict::ignored;
  message.reason = {};
  message.count = 0;
  message.payload = {payload.bytes, std::max(payload.whole_bytes, payload.bytes.size())};
  message.payload.converted = payload.converted;
  message.around.reset();
  message.numbered = message.snapshot = message.restarts = message.follows = message.heartbeat = message.detector =
      false;
  message.identity.reset();
  for (std::string* text : {&message.device, &message.confirm, &message.element, &message.hub}) text->clear();
  return message;
}

void Translator::translate_one(const Payload& payload, bool retained) {
  Translated& message = add_message(payload);
  message.snapshot = retained && !mapping_->snapshots;  // it comes at every connection, so it is no dead letter either
  if (topic_.size() > delivery_topic_bytes_max || !is_utf8(topic_))
    return message.snapshot ? void() : message.refuse("topic too long or not UTF-8");
  if (const auto level = secret_level(mapping_->secrets, topic_); !level.empty()) return left_out_.add(level);
  const bool discovery = mapping_->device_classes && DeviceClasses::is_discovery(topic_);
  if (discovery || (mapping_->device_classes && DeviceClasses::is_attribute(topic_))) learn_classes(payload);
  if (!topic_.empty() && topic_ == mapping_->models.list_topic) return learn_models(payload);
  const TopicRule* rule = mapping_->match(topic_, captures_, true);
  if (rule == nullptr && entities_->concerns(*mapping_, topic_)) return translate_entities(payload, retained);
  if (rule == nullptr && (discovery || message.snapshot || (!topic_.empty() && topic_ == mapping_->hub.topic))) return;
  if (rule == nullptr) return message.refuse(reason_no_rule);
  if (rule->ignore && rule->bare.empty()) return;
  const bool cleared = payload.bytes.empty() && payload.fault.empty() &&
                       (mapping_->ignore_empty || !rule->bare.empty() || !rule->columns.empty() || rule->binary);
  if (message.snapshot || cleared) return;
  if (mapping_->device_classes) classes_.remember(topic_, trim_payload(as_text(payload.bytes)));

  mapping_->name_device(*rule, {site_, topic_, &captures_, nullptr}, message);
  if (!payload.fault.empty()) return message.refuse(payload.fault);
  decoded_.clear();
  const TopicRule& first_rule = *rule;
  const std::string_view reason = decode_within_limit(rule, message.payload);
  if (reason == reason_too_large) return message.refuse(reason, size_fault(first_rule, message.payload));
  if (!reason.empty()) return message.refuse(reason);
  if (rule == nullptr) return message.refuse(reason_no_rule);
  if (rule->ignore || drops_bare_secret()) return;
  const bool plain_text = object_.bare && decoded_.empty() && object_.fields.front().kind == JsonKind::string &&
                          !trim_payload(as_text(payload.bytes)).starts_with('"');
  if (payload.json && plain_text) return message.refuse("not valid JSON");
  message.restarts = rule->sparkplug && Sparkplug::is_node_birth(topic_);
  if (const JsonField* list = list_of_messages(*rule, object_)) return translate_list(*rule, *list, payload.position);
  apply(*rule);
}

bool Translator::drops_bare_secret() {
  if (!object_.bare || !is_secret(*mapping_, object_.fields.front().name, object_.fields.front().raw)) return false;
  left_out_.add(object_.fields.front().name);
  return true;
}

bool Translator::may_make_events(std::string_view topic) {
  const TopicRule* rule = mapping_->match(topic, captures_, true);
  const bool has_use = rule == nullptr ? entities_->is_state(*mapping_, topic) : !rule->ignore || !rule->bare.empty();
  return has_use && !names_a_secret(mapping_->secrets, topic);
}

// An empty message removes an entity. One that cannot be read changes nothing, as in Home Assistant.
void Translator::learn_classes(const Payload& payload) {
  if (payload.bytes.empty()) return classes_.learn(topic_, {});
  if (parse_(payload.bytes, object_).empty()) classes_.learn(topic_, object_);
}

void Translator::learn_models(const Payload& payload) {
  models_.learn(mapping_->models, trim_payload(as_text(payload.bytes)), [this](std::string_view element) {
    return parse_(as_bytes(element), object_).empty() && !object_.bare ? &object_ : nullptr;
  });
}

std::string_view Translator::model_of(const TopicRule& rule, Translated& message) {
  const ModelsRule& models = mapping_->models;
  for (const std::string* field : {&models.field, &models.or_field})
    if (!field->empty() && present(object_, *field)) return object_.find(*field)->text;
  if (models.list_topic.empty() || models_.empty()) return {};
  mapping_->name_device(rule, {site_, topic_, &captures_, &object_}, message);
  return models_.find(message.device);
}

void Translator::translate_missed_alarm() {
  const auto& missed = classes_.missed_alarm();
  if (!missed) return;
  const std::string_view own_topic = std::exchange(topic_, missed->first);
  translate_one({as_bytes(missed->second)}, false);
  topic_ = own_topic;
}

void Translator::translate_list(const TopicRule& rule, const JsonField& list, std::size_t first_position) {
  if (observer_ != nullptr) observer_->on_message(rule, object_);
  Envelope envelope(rule, object_, list);
  const auto around = rule.sparkplug ? nullptr : std::make_shared<const AroundList>(around_list(object_, list));
  const auto elements = elements_of(envelope.list(), messages_per_delivery_max + 1);
  // The elements take the place of the payload's own message, unless that has a number to carry.
  const bool numbered = rule.sparkplug && mapping_->source.kind != SourceKind::plain;
  if (numbered) apply(rule);
  if (!numbered && !elements.empty()) --count_;
  for (std::size_t position = 0; position < elements.size() && !overflows(); ++position) {
    const std::string_view element = elements[position];
    Translated& message = add_message({{}, element.size()});
    message.follows = numbered;
    message.around = around;
    message.position = first_position + position;
    message.element = element.substr(0, dead_letter_payload_max);
    if (element.size() > message_bytes_max_) {
      message.refuse(reason_too_large,
                     fmt::format("({} bytes; message_bytes_max is {})", element.size(), message_bytes_max_));
      continue;
    }
    if (const std::string_view reason = parse_(as_bytes(element), object_); !reason.empty()) {
      message.refuse(reason);
      continue;
    }
    envelope.add_envelope_fields(object_, first_position + position);
    apply(rule);
  }
  object_.outer = nullptr;
  object_.fields.clear();  // some point into the envelope
}

void Translator::apply(const TopicRule& rule) {
  const std::size_t first = count_ - 1;
  if (observer_ != nullptr) observer_->on_message(rule, object_);
  const std::string_view model = model_of(rule, messages_[first]);
  mapping_->apply(rule, {site_, topic_, &captures_, &object_, classes_.find(topic_), model, observer_}, now_,
                  messages_[first]);
  const std::size_t count = messages_[first].count;
  for (const MappedEvent& event : std::span(messages_[first].events).first(count)) {
    bytes_out_ += event.value.size() + event.key.size() - messages_[first].key.size();
    if (!mapping_->hub.name.empty() && is_of_detector(event.value)) messages_[first].detector = true;
  }
  messages_[first].hub = mapping_->hub.name;
  for (std::size_t at = events_per_message_max; at < count; at += events_per_message_max) {
    Translated& more = add_message(Payload(messages_[first].payload));
    Translated& message = messages_[first];
    more.verdict = Mapped::Verdict::events;
    more.follows = message.identity.has_value();
    more.device = message.device;
    more.key = message.key;
    more.time = message.time;
    more.count = std::min(count - at, events_per_message_max);
    const auto events = std::make_move_iterator(message.events.begin() + static_cast<std::ptrdiff_t>(at));
    more.events.assign(events, events + static_cast<std::ptrdiff_t>(more.count));
    message.count = events_per_message_max;
  }
}

std::string Translator::size_fault(const TopicRule& rule, const Payload& payload) const {
  const std::size_t list_max = message_bytes_max_ + list_growth_bytes_max;
  if (rule.takes_lists() && !rule.sparkplug && payload.bytes.size() > list_max)
    return fmt::format("({} bytes; a list may have {}: message_bytes_max and 4 MiB)", payload.whole_bytes, list_max);
  return fmt::format("({} bytes{}; message_bytes_max is {})", std::max(payload.whole_bytes, decoded_.size()),
                     decoded_.empty() ? "" : " as JSON", message_bytes_max_);
}

void Translator::add_advice(Translated& message) const {
  const bool malformed = message.reason != reason_too_large && message.reason != reason_no_rule;
  if (malformed && !mapping_->advice.empty() && (message.detail.empty() || message.detail == topic_))
    message.detail = fmt::format("({})", mapping_->advice);
}

// In a list that the input has read whole, the limit applies to each element.
std::string_view Translator::decode_within_limit(const TopicRule*& rule, const Payload& payload) {
  if (payload.whole_bytes <= message_bytes_max_) {
    const std::string_view reason = decode(rule, payload);
    return decoded_.size() > message_bytes_max_ ? reason_too_large : reason;
  }
  const bool list = rule->takes_lists() && !rule->sparkplug && payload.whole_bytes == payload.bytes.size() &&
                    decode(rule, payload).empty() && rule != nullptr && list_of_messages(*rule, object_) != nullptr;
  return list ? std::string_view() : reason_too_large;
}

std::string_view Translator::text_of(const Payload& payload) {
  const std::string_view text =
      payload_text(as_text(payload.bytes), payload.converted ? "utf-8" : mapping_->charset, recoded_);
  const bool may_have_misfit = payload.converted || text.data() == recoded_.data();
  if (misfit_topic_.empty() && may_have_misfit && has_misfit(text)) misfit_topic_ = topic_;
  return text;
}

std::string Translator::charset_advice() const {
  if (misfit_topic_.empty()) return {};
  return fmt::format(
      "a message on {} is not {}, so some of its characters became U+FFFD; set `charset` on the input to the device's "
      "encoding, such as \"windows-1252\" or \"gb18030\", with an input for each encoding",
      misfit_topic_, mapping_->charset.empty() ? "UTF-8" : mapping_->charset);
}

std::string_view Translator::decode(const TopicRule*& rule, const Payload& payload) {
  if (rule->sparkplug) {
    if (const auto reason = sparkplug_.decode(topic_, payload.bytes, decoded_); !reason.empty()) return reason;
    remove_secret_metrics(*mapping_, decoded_, left_out_);
  } else if (rule->binary) {
    decoded_ = binary_as_json(payload.bytes);
  } else if (!rule->columns.empty()) {
    decoded_ = columns_as_json(*rule, text_of(payload));
  } else {
    return decode_json(rule, text_of(payload));
  }
  const bool had_secrets = remove_secrets(*mapping_, decoded_, without_secrets_, &left_out_);
  return parse_(as_bytes(had_secrets ? without_secrets_ : decoded_), object_);
}

std::string_view Translator::decode_json(const TopicRule*& rule, std::string_view text) {
  if (rule->xml && looks_like_xml(text)) {
    if (const auto fault = xml_as_json(text, rule->each, decoded_); !fault.empty()) return fault;
    text = decoded_;
  }
  if (remove_secrets(*mapping_, text, without_secrets_, &left_out_)) text = without_secrets_;
  const std::string_view reason = parse_(as_bytes(text), object_);
  if (!reason.empty() || object_.bare) return decode_bare(*rule, trim_payload(text), reason);
  if (!rule->bare.empty()) rule = mapping_->match(topic_, captures_);
  return {};
}

// `text` is no JSON object; `reason` is what the parser said of it.
std::string_view Translator::decode_bare(const TopicRule& rule, std::string_view text, std::string_view reason) {
  bare_name_.clear();
  if (rule.bare.empty() || !rule.bare.render({site_, topic_, &captures_, nullptr}, bare_name_)) bare_name_ = "value";
  // A badge such as 12E345, NAN, [A1 or a GUID in braces only looks like JSON.
  const JsonField* parsed = reason.empty() ? &object_.fields.front() : nullptr;
  const bool understood =
      parsed != nullptr && (parsed->kind == JsonKind::string || list_of_messages(rule, object_) != nullptr);
  const bool object = text.starts_with('{') && text.find_first_of("\":") != std::string_view::npos;
  const bool misread = parsed == nullptr ? !object : parsed->kind == JsonKind::null && text != "null";
  const bool is_text =
      keeps_text(rule) ? misread : !(object && rule.bare.empty()) && calls_it_a_string(rule, bare_name_);
  if (!understood && is_text && !text.empty() && decoded_.empty()) {
    append_json_string(decoded_, text);
    reason = parse_(as_bytes(decoded_), object_);
  }
  if (!reason.empty()) return reason;
  bare_raw_name_.clear();
  append_json_string(bare_raw_name_, bare_name_);
  object_.fields.front().name = bare_name_;
  object_.fields.front().raw_name = bare_raw_name_;
  return {};
}

}  // namespace edgelog::agent
