// Any bytes as XML. What is accepted becomes a JSON object, and is still one without its secrets.
#include "common/base/assert.h"
#include "edge-agent/adapters/json_parser.h"
#include "edge-agent/mapping/mapping.h"
#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/payload_charset.h"
#include "edge-agent/mapping/payload_xml.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace edgelog;
  static agent::JsonParser parser(1 << 24);
  agent::Mapping mapping;
  mapping.secrets = {"a"};
  const std::string_view xml(reinterpret_cast<const char*>(data), size);
  std::string text, json, without;
  static_cast<void>(agent::remove_secrets(mapping, xml, without));
  ASSERT(agent::before_secrets(mapping, as_bytes(xml)).size() <= size);
  if (!agent::xml_as_json(agent::payload_text(xml, "", text), "list.item", json).empty()) return 0;
  if (agent::remove_secrets(mapping, json, without)) json = without;
  agent::JsonObject object;
  const std::string_view reason = parser.parse(as_bytes(json), object);
  ASSERT(reason.empty() || reason == "more than 4096 fields");
  for (const agent::JsonField& field : object.fields) ASSERT(!object.bare && field.name != "a");
  return 0;
}
