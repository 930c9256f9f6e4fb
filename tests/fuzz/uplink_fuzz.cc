// What agents and gateways read from each other over MQTT: first byte which message, then its payload.
#include "common/base/assert.h"
#include "common/uplink/site_list.h"

namespace {

using namespace edgelog;

template <class M>
void decode_and_back(Bytes payload) {
  M read, again;
  if (!uplink::decode(payload, read)) return;
  const Buffer first = uplink::encode(read);
  ASSERT(uplink::decode(first, again));
  ASSERT(uplink::encode(again) == first);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 1) return 0;
  const Bytes payload(reinterpret_cast<const std::byte*>(data) + 1, size - 1);
  if (const auto piece = uplink::piece_in(payload)) ASSERT(as_text(uplink::encode(*piece)) == as_text(payload));
  if (const auto receipt = uplink::piece_receipt_in(payload))
    ASSERT(as_text(payload).starts_with(as_text(uplink::encode(*receipt))));
  decode_and_back<uplink::SiteList>(payload);
  switch (data[0] % 4) {
    case 0: decode_and_back<uplink::LookRequest>(payload); break;
    case 1: decode_and_back<uplink::Answers>(payload); break;
    default: decode_and_back<uplink::Heartbeat>(payload); break;
  }
  return 0;
}
