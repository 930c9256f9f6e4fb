#include "common/uplink/site_list.h"

#include <algorithm>
#include <charconv>
#include <string_view>

namespace edgelog::uplink {
namespace {

constexpr std::int8_t erasures_tag = 'E', deletions_tag = 'D', text_origin_tag = 'T';
constexpr std::int32_t pulse_seconds_max = 86'400;
constexpr std::int64_t listed_partitions_max = 1 << 20;  // of all topics of one list: the agent makes a row of each

std::optional<std::int32_t> whole_number(std::string_view text) {
  std::int32_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc{} && end == text.data() + text.size() ? std::optional(value) : std::nullopt;
}

std::string_view property(const Properties& properties, std::string_view name) {
  const auto found = std::ranges::find(properties, name, &Properties::value_type::first);
  return found == properties.end() ? std::string_view{} : std::string_view(found->second);
}

// They come in this order. Whatever follows an unknown tag is ignored.
void decode_tagged_parts(wire::Decoder& decoder, SiteList& list) {
  const auto next_tag = [&] {
    std::int8_t tag = 0;
    if (decoder.ok() && decoder.left() > 0) decoder.field(tag);
    return tag;
  };
  list.erasures.clear();
  list.deletions.clear();
  std::int8_t tag = next_tag();
  if (tag == erasures_tag) {
    decoder.field(list.erasures);
    tag = next_tag();
  }
  if (tag == deletions_tag) {
    decoder.field(list.deletions);
    tag = next_tag();
  }
  list.origin_form = tag == text_origin_tag ? OriginForm::text : OriginForm::binary;
}

}  // namespace

Properties properties_of(Duration pulse) { return {{"pulse", std::to_string(to_millis(pulse) / 1000)}}; }

std::optional<Duration> pulse_in(const Properties& properties) {
  const auto pulse = whole_number(property(properties, "pulse"));
  if (!pulse || *pulse < 1 || *pulse > pulse_seconds_max) return std::nullopt;
  return seconds(*pulse);
}

Properties properties_of(const Question& question) {
  Properties properties = properties_of(question.pulse);
  properties.emplace_back("ask", std::to_string(question.number));
  std::string partitions;
  for (const PartitionIndex partition : question.partitions)
    partitions.append(partitions.empty() ? "" : ",").append(std::to_string(partition.value()));
  properties.emplace_back("at", std::move(partitions));
  if (question.uploading) properties.emplace_back("upload", "1");
  return properties;
}

std::optional<Question> question_in(const Properties& properties) {
  const auto pulse = pulse_in(properties);
  const auto number = whole_number(property(properties, "ask"));
  if (!pulse || !number) return std::nullopt;
  Question question{*pulse, *number, {}, property(properties, "upload") == "1"};
  for (std::string_view rest = property(properties, "at"); !rest.empty();) {
    const std::size_t comma = std::min(rest.find(','), rest.size());
    const auto partition = whole_number(rest.substr(0, comma));
    if (!partition) return std::nullopt;
    question.partitions.emplace_back(*partition);
    rest.remove_prefix(std::min(comma + 1, rest.size()));
  }
  return question;
}

void add_link(Properties& properties, const LinkFigures& link) {
  properties.emplace_back("link",
                          std::to_string(link.bytes_per_second) + ',' + std::to_string(to_millis(link.round_trip)));
}

std::optional<LinkFigures> link_in(const Properties& properties) {
  const std::string_view text = property(properties, "link");
  const std::size_t comma = text.find(',');
  if (comma == std::string_view::npos) return std::nullopt;
  const auto rate = whole_number(text.substr(0, comma)), round_trip_ms = whole_number(text.substr(comma + 1));
  if (!rate || !round_trip_ms || *rate < 0 || *round_trip_ms < 0) return std::nullopt;
  return LinkFigures{*rate, milliseconds(*round_trip_ms)};
}

// The count of assemblies takes one byte, because every idle site pays for it.
Buffer encode(const SiteList& list) {
  Buffer out;
  wire::Encoder encoder(out, 0, false);
  SiteList::describe(encoder, list);
  if (!list.assembled) return out;
  const std::size_t count = std::min<std::size_t>(list.assembled->size(), UINT8_MAX);
  encoder.field(static_cast<std::int8_t>(count));
  for (std::size_t i = 0; i < count; ++i) encoder.field((*list.assembled)[i]);
  if (!list.erasures.empty() || !list.deletions.empty()) {
    encoder.field(erasures_tag);
    encoder.field(list.erasures);
  }
  if (!list.deletions.empty()) {
    encoder.field(deletions_tag);
    encoder.field(list.deletions);
  }
  if (list.origin_form == OriginForm::text) encoder.field(text_origin_tag);
  return out;
}

bool decode(Bytes in, SiteList& list) {
  if (in.empty() || static_cast<std::int8_t>(in[0]) != site_list_format) return false;
  wire::Decoder decoder(in, 0, false);
  SiteList::describe(decoder, list);
  list.assembled.reset();
  if (decoder.ok() && decoder.left() > 0) {
    std::int8_t count = 0;
    decoder.field(count);
    for (Assembled& one : list.assembled.emplace(static_cast<std::uint8_t>(count))) decoder.field(one);
  }
  decode_tagged_parts(decoder, list);
  std::int64_t partitions = 0;
  for (const SiteTopic& topic : list.topics) {
    if (topic.partition_count < 0 || topic.partition.value() < 0) return false;
    partitions += topic.partition_count;
  }
  return decoder.ok() && partitions <= listed_partitions_max;
}

bool is_call(Bytes payload) { return !payload.empty() && payload[0] == call_payload[0]; }

TopicList as_topic_list(const SiteList& own) {
  TopicList list;
  list.gateway_time = own.gateway_time;
  list.producer_memory_ms = own.producer_memory_ms;
  for (const SiteTopic& topic : own.topics) {
    std::vector<TopicPartition> partitions(static_cast<std::size_t>(topic.partition_count));
    if (topic.partition.value() < topic.partition_count)
      partitions[static_cast<std::size_t>(topic.partition.value())] = topic.state;
    list.topics.push_back({topic.name, topic.message_bytes_max, std::move(partitions)});
  }
  return list;
}

}  // namespace edgelog::uplink
