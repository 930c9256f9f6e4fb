#include "common/uplink/commands.h"

#include <algorithm>

#include "common/uplink/names.h"
#include "common/wire/codec.h"

namespace edgelog::uplink {
namespace {

constexpr std::byte command_poll_format{34}, command_offer_format{35};
constexpr std::size_t polling_site_bytes_max = 64;

template <class M>
Buffer encode_as(std::byte format, const M& message) {
  Buffer out(1, format);
  wire::Encoder encoder(out, 0, false);
  M::describe(encoder, message);
  return out;
}

template <class M>
std::optional<M> decode_as(std::byte format, Bytes payload) {
  if (payload.empty() || payload[0] != format) return std::nullopt;
  wire::Decoder decoder(payload.subspan(1), 0, false);
  M message;
  M::describe(decoder, message);
  if (!decoder.ok() || !valid_topic(message.topic)) return std::nullopt;
  return message;
}

bool is_within_limits(const Command& command) {
  const Correlation& correlation = command.correlation;
  return command.device.size() <= command_device_bytes_max && command.value.size() <= command_bytes_max &&
         (correlation == Correlation{} || is_correlation(correlation.name, correlation.value));
}

}  // namespace

bool is_correlation(std::string_view name, std::string_view value) {
  if (name.size() > correlation_name_bytes_max || value.size() > correlation_bytes_max) return false;
  std::string letters;
  for (const char c : name) {
    if (c >= 'a' && c <= 'z') letters += c;
    if (c >= 'A' && c <= 'Z') letters += static_cast<char>(c - 'A' + 'a');
  }
  return letters.ends_with("correlation") || letters.ends_with("correlationid");
}

Buffer encode(const CommandPoll& poll) { return encode_as(command_poll_format, poll); }
Buffer encode(const CommandOffer& offer) { return encode_as(command_offer_format, offer); }

std::optional<CommandPoll> command_poll_in(Bytes payload) {
  auto poll = decode_as<CommandPoll>(command_poll_format, payload);
  if (poll && (poll->site.empty() || poll->site.size() > polling_site_bytes_max)) return std::nullopt;
  return poll;
}

std::optional<CommandOffer> command_offer_in(Bytes payload) {
  auto offer = decode_as<CommandOffer>(command_offer_format, payload);
  if (!offer || offer->held_ms < 0 || offer->commands.size() > offer_commands_max ||
      !std::ranges::all_of(offer->commands, is_within_limits))
    return std::nullopt;
  return offer;
}

}  // namespace edgelog::uplink
