#include "edge-agent/mapping/dead_letter.h"

#include <algorithm>

#include "common/json/reader.h"
#include "edge-agent/mapping/gap_record.h"
#include "edge-agent/mapping/json_text.h"
#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/payload_charset.h"

namespace edgelog::agent {
namespace {

bool is_json_document(std::string_view text) {
  text = trim_payload(text);
  if (text.find_first_of("{[") != 0) return false;
  json::Reader reader;
  reader.clear(text.size(), 1);
  std::vector<json::Field> fields;
  std::vector<json::Value> values;
  return static_cast<bool>(text.starts_with('{') ? reader.read(text, fields) : reader.read_array(text, values));
}

LetterPayload cut_to_size(std::string_view bytes, std::size_t whole_bytes) {
  return {std::string(bytes.substr(0, dead_letter_payload_max)), std::max(whole_bytes, bytes.size())};
}

LetterPayload cut_at_secret(const Mapping& mapping, std::string_view bytes, std::size_t whole_bytes) {
  return cut_to_size(as_text(before_secrets(mapping, as_bytes(bytes))), std::max(whole_bytes, bytes.size()));
}

// The translator has taken the secrets out of the whole payload. An envelope must not crowd the element out.
LetterPayload element_in_envelope(const Translated& message) {
  const std::size_t element_bytes = message.payload.whole_bytes;
  if (!message.around) return cut_to_size(message.element, element_bytes);
  const auto& [before, after] = *message.around;
  const std::size_t whole_bytes = before.size() + element_bytes + after.size();
  return cut_to_size(whole_bytes > dead_letter_payload_max ? message.element : before + message.element + after,
                     whole_bytes);
}

}  // namespace

LetterPayload letter_payload(const Mapping& mapping, std::string_view topic, const Translated& message) {
  if (!message.element.empty()) return element_in_envelope(message);
  const std::string_view bytes = as_text(message.payload.bytes);
  const std::size_t whole_bytes = std::max(message.payload.whole_bytes, bytes.size());
  Captures captures;
  const TopicRule* const rule = mapping.match(topic, captures, true);
  if (rule != nullptr && any_is_secret(mapping, rule->columns)) return {{}, whole_bytes};
  if (rule != nullptr && (rule->binary || rule->sparkplug)) return cut_at_secret(mapping, bytes, whole_bytes);
  std::string converted, without_secrets;
  const std::string_view text = payload_text(bytes, message.payload.converted ? "utf-8" : mapping.charset, converted);
  // Bytes that do not fit stay as they came, since another `charset` may read them.
  const std::string_view kept = has_misfit(text) ? bytes : text;
  if (whole_bytes > bytes.size()) return cut_at_secret(mapping, kept, std::max(whole_bytes, kept.size() + 1));
  if (!is_json_document(text)) return cut_at_secret(mapping, kept, 0);
  return cut_to_size(remove_unread_secrets(mapping, text, without_secrets) ? without_secrets : kept, 0);
}

}  // namespace edgelog::agent
