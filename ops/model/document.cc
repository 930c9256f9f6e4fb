#include "ops/model/document.h"

#include <fmt/core.h>

#include "common/json/writer.h"

namespace edgelog::ops {

std::string document(const Members& members) {
  Document out;
  members(out);
  return out.object_.json();
}

void Document::put(std::string_view name, std::string_view text) { put_json(name, json::quoted(text)); }

void Document::put(std::string_view name, std::int64_t count) {
  put_json(name, count < 0 ? "null" : std::to_string(count));
}

void Document::put_rate(std::string_view name, double rate) {
  put_json(name, rate < 0 ? "null" : fmt::format("{:.2f}", rate));
}

void Document::put_texts(std::string_view name, const std::vector<std::string>& texts) {
  std::vector<std::string> items;
  items.reserve(texts.size());
  for (const std::string& text : texts) items.push_back(json::quoted(text));
  object_.array(name, items);
}

}  // namespace edgelog::ops
