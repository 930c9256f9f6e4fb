// A `value_template` in the first line, and behind it the payload that it reads.
#include <cstdint>

#include "common/base/assert.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "edge-agent/mapping/hubs/entity_model.h"
#include "edge-agent/mapping/hubs/value_template.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace edgelog;
  std::string_view payload(reinterpret_cast<const char*>(data), size);
  const auto form = agent::ValueTemplate::parse(text::take_until(payload, '\n'));
  if (!form) return 0;
  ASSERT(form->is_json || form->path.empty());
  const auto number = agent::state_as_number(form->read(payload).value_or(""));
  ASSERT(!number || text::is_json_number(*number));
  return 0;
}
