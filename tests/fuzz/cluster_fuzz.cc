// What a broker reads from other brokers, and from whoever reaches its replication listener: first byte which message,
// second byte its version.
#include "cloud-broker/cluster/messages.h"
#include "common/base/assert.h"

namespace {

using namespace edgelog;
using namespace edgelog::broker::cluster;

template <class M>
void decode_and_back(wire::Version version, Bytes body) {
  M read, again;
  if (!M::api.serves(version) || !wire::decode(body, version, read)) return;
  Buffer first, second;
  wire::encode(read, version, first);
  ASSERT(wire::decode(first, version, again));
  wire::encode(again, version, second);
  ASSERT(first == second);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 2) return 0;
  const Bytes body(reinterpret_cast<const std::byte*>(data) + 2, size - 2);
  switch (data[0]) {
    case 0: decode_and_back<HelloRequest>(data[1], body); break;
    case 1: decode_and_back<HelloResponse>(data[1], body); break;
    case 2: decode_and_back<ProveRequest>(data[1], body); break;
    case 3: decode_and_back<PingRequest>(data[1], body); break;
    case 4: decode_and_back<VotesRequest>(data[1], body); break;
    case 5: decode_and_back<ReplicateRequest>(data[1], body); break;
    case 6: decode_and_back<ReplicateResponse>(data[1], body); break;
    case 7: decode_and_back<ForwardRequest>(data[1], body); break;
    case 8: decode_and_back<ForwardResponse>(data[1], body); break;
    case 9: decode_and_back<ProveResponse>(data[1], body); break;
    case 10: decode_and_back<PingResponse>(data[1], body); break;
    case 11: decode_and_back<ProducersRequest>(data[1], body); break;
    case 12: decode_and_back<ProducersResponse>(data[1], body); break;
    case 13: decode_and_back<LagRequest>(data[1], body); break;
    case 14: decode_and_back<ReachRequest>(data[1], body); break;
    case 15: decode_and_back<ReachResponse>(data[1], body); break;
    case 16: decode_and_back<About>(data[1], body); break;
    case 17: decode_and_back<TransactionsRequest>(data[1], body); break;
    default: break;
  }
  return 0;
}
