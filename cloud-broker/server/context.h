#pragma once
// Who asks, over what, and when: what a handler knows of a request besides its body.
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "cloud-broker/group/types.h"
#include "cloud-broker/server/caller.h"
#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/time.h"
#include "common/port/clients.h"
#include "common/wire/codec.h"

namespace edgelog::broker {

using group::At;

// Changes a response, of the type that belongs to the request's API, before it is sent.
using Amendment = std::function<void(void* response)>;

struct Context {
  ConnectionId connection;
  Ticket ticket;
  const wire::Api* api = nullptr;
  wire::Version version = 0;
  std::int32_t correlation_id = 0;
  std::string client_id = {};
  std::shared_ptr<const Caller> caller;
  std::shared_ptr<const Amendment> amendment = {};  // from the API's rule or its handler
  At at;
  MutableBytes frame;  // the request; valid while its handler runs

  // `change` gets the response just before it is sent, after the changes that were asked for earlier.
  template <class Response, class Change>
  void amend(Change change) {
    ASSERT(Response::api.key == api->key);
    amendment = std::make_shared<const Amendment>([earlier = amendment, change = std::move(change)](void* response) {
      if (earlier) (*earlier)(response);
      change(*static_cast<Response*>(response));
    });
  }

  // The same bytes as `view`, which points into the frame, to be stamped in place.
  MutableBytes writable(Bytes view) const {
    if (view.empty()) return {};
    return frame.subspan(static_cast<std::size_t>(view.data() - frame.data()), view.size());
  }
};

}  // namespace edgelog::broker
