#include "gateway/bridge/membership.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/log.h"

namespace edgelog::gateway {
namespace {

client::GroupOptions options_of(const std::string& group) {
  client::GroupOptions options;
  options.group = group;
  options.protocol_type = "edgelog-gateway";
  options.protocol = "shards";
  return options;
}

}  // namespace

Membership::Membership(const std::string& group, client::Client& client, Timer& timer,
                       std::function<void(const Shards&)> owned, std::function<void(const std::string&)> troubled,
                       std::uint64_t seed)
    : owned_(std::move(owned)),
      troubled_(std::move(troubled)),
      member_(options_of(group), client, timer, events(), seed) {}

client::GroupMember::Events Membership::events() {
  client::GroupMember::Events events;
  events.metadata = [this] { return encode(ShardClaim{shards_, server_}); };
  events.assign = [](const std::vector<client::GroupMember::Member>& members) {
    std::map<std::string, ShardClaim> held;
    for (const auto& member : members) held[member.id] = decode_claim(member.metadata).value_or(ShardClaim{});
    std::map<std::string, Buffer> out;
    for (const auto& [id, claim] : divide_by_server(held)) out[id] = encode(claim);
    return out;
  };
  events.assigned = [this](Bytes bytes) {
    const auto claim = decode_claim(bytes);
    troubled_("");
    // A leader of an older version divides across MQTT servers. Serving too much only costs work.
    take(claim && claim->server ? claim->shards : Shards().set());
  };
  // What was ours is served on: the others may do so too, which costs work and harms nothing, while a log
  // that was away for some seconds would otherwise leave the agents without anyone.
  events.lost = [this] { troubled_("the session with the group has ended; joining again"); };
  events.refused = [this](wire::ErrorCode error) {
    const bool denied = error == wire::ErrorCode::group_authorization_failed;
    troubled_(fmt::format("the group refused to let this gateway join: {}{}", wire::error_name(error),
                          denied ? "; run `edgelog user add USER --role gateway --groups GROUP`" : ""));
  };
  return events;
}

void Membership::set_server(ServerToken server) {
  if (std::exchange(server_, server) != server) member_.metadata_changed();
}

void Membership::attend(bool wanted) {
  if (wanted == attends_) return;
  if (!wanted) return leave([] {});
  attends_ = true;
  troubled_("not joined yet");
  member_.start();
}

void Membership::leave(std::function<void()> done) {
  if (attends_) troubled_("left the group while MQTT is down: the other gateways serve its shards");
  attends_ = false;
  member_.leave(std::move(done));
}

void Membership::take(const Shards& shards) {
  if (shards != shards_) LOG(info, "serving {} of {} shards", shards.count(), shards.size());
  shards_ = shards;
  owned_(shards_);
}

}  // namespace edgelog::gateway
