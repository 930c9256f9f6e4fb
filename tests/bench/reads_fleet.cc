// Writes a fleet's week for reads.py to stdout: as Produce requests, or as the same rows for PostgreSQL's COPY.
// In each round every site sends one small batch, so the sites are mixed as in a live log.
//
//   edgelog-reads-fleet requests|rows SITES EVENTS_PER_BATCH START_MS FIRST_ROUND END_ROUND
#include <fmt/format.h>

#include <array>
#include <cstdio>

#include "common/record/builder.h"
#include "common/text/numbers.h"
#include "common/uplink/names.h"
#include "common/wire/header.h"
#include "common/wire/produce.h"

namespace edgelog {
namespace {

constexpr std::int64_t event_interval_ms = 30'000, partitions = 3;

// Every tenth event is a card at the door.
struct FleetEvent {
  FleetEvent(std::int64_t site, std::int64_t n, std::int64_t start_ms)
      : time_ms(start_ms + n * event_interval_ms + site),
        noise(static_cast<std::uint64_t>(site * 1'000'003 + n) * 0x9e3779b97f4a7c15 >> 32),
        is_door(n % 10 == 9),
        device(is_door ? "door" : fmt::format("room-{}", (n - n / 10) % 50)) {}

  std::string fields(bool as_json) const {
    if (is_door)
      return fmt::format(fmt::runtime(as_json ? R"({{"event":"badge","card":"C{:07}"}})" : ",,badge,C{:07}"),
                         noise % 100);
    return fmt::format(fmt::runtime(as_json ? R"({{"temperature_c":{}.{},"humidity_percent":{}}})" : "{}.{},{},,"),
                       18 + noise % 6, noise / 6 % 10, 35 + noise / 60 % 20);
  }

  std::int64_t time_ms;
  std::uint64_t noise;
  bool is_door;
  std::string device;
};

class RequestWriter {
 public:
  void add(std::int64_t site, std::int64_t n, const FleetEvent& event) {
    std::array<std::byte, 16> origin{};
    store_big(origin.data(), producer_of(site).value());
    store_big(origin.data() + 8, n);
    const record::HeaderView header{uplink::header_origin, Bytes(origin)};
    builder_.append(event.time_ms, as_bytes(fmt::format("s{}/{}", site, event.device)), as_bytes(event.fields(true)),
                    {&header, builder_.empty() ? 1U : 0U});
  }

  void write(std::int64_t site, std::int64_t first) {
    const Buffer batch = builder_.finish({.codec = record::Codec::zstd,
                                          .level = 1,
                                          .producer_id = producer_of(site),
                                          .producer_epoch = ProducerEpoch{0},
                                          .base_sequence = Sequence{static_cast<std::int32_t>(first)}},
                                         compressor_);
    builder_.reset();
    wire::ProduceRequest request;
    request.acks = 0;
    request.topics.push_back(
        {"events", {{PartitionIndex{static_cast<std::int32_t>(site % partitions)}, Bytes(batch)}}});
    Buffer frame;
    wire::encode_request({wire::produce_api.key, 7, 0, "bench"}, request, frame);
    std::fwrite(frame.data(), 1, frame.size(), stdout);
  }

 private:
  static ProducerId producer_of(std::int64_t site) { return ProducerId{std::int64_t{1} << 62 | site << 32 | 1}; }

  record::BatchBuilder builder_;
  record::Compressor compressor_;
};

}  // namespace
}  // namespace edgelog

int main(int argc, char** argv) {
  if (argc != 7) return 2;
  const auto number = [argv](int i) { return edgelog::text::number_in<std::int64_t>(argv[i]); };
  const bool as_rows = std::string_view(argv[1]) == "rows";
  const std::int64_t sites = number(2), per_batch = number(3), start_ms = number(4);
  static std::array<char, 1 << 16> buffer;
  std::setvbuf(stdout, buffer.data(), _IOFBF, buffer.size());
  edgelog::RequestWriter requests;
  for (std::int64_t round = number(5); round < number(6); ++round)
    for (std::int64_t site = 0; site < sites; ++site) {
      for (std::int64_t n = round * per_batch; n < (round + 1) * per_batch; ++n) {
        const edgelog::FleetEvent event(site, n, start_ms);
        if (as_rows)
          fmt::print("s{},{},{},{}\n", site, event.device, event.time_ms, event.fields(false));
        else
          requests.add(site, n, event);
      }
      if (!as_rows) requests.write(site, round * per_batch);
    }
  return std::fflush(stdout) == 0 ? 0 : 1;
}
