#pragma once
// Manifests and footers are messages in the checksummed frame of the data directory's small files. Each names its own
// key, so that an object that was copied to the wrong place is recognised.
#include <string>

#include "cloud-broker/log/sealed.h"
#include "common/wire/codec.h"

namespace edgelog::broker::tier {

// The version at which the log's own structures, such as leader epochs, are encoded in format 1 of these messages.
inline constexpr wire::Version log_structures_version = 2;

template <class Message>
Buffer seal_message(disklog::SealedKind kind, const Message& message) {
  Buffer payload;
  wire::Encoder encoder(payload, log_structures_version, false);
  Message::describe(encoder, message);
  return disklog::seal(kind, 0, payload);
}

template <class Message>
Result<Message> unseal_message(disklog::SealedKind kind, Bytes stored, const std::string& key) {
  auto sealed = TAKE(disklog::unseal(kind, stored, key));
  Message message;
  wire::Decoder decoder(sealed.payload, log_structures_version, false);
  Message::describe(decoder, message);
  if (!decoder.ok() || decoder.left() > 0) return Error{Code::corrupt, key + ": malformed"};
  if (message.key != key) return Error{Code::corrupt, key + ": it is a copy of " + message.key};
  return message;
}

}  // namespace edgelog::broker::tier
