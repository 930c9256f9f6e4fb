#include "edge-agent/adapters/inputs/topic_probe.h"

#include "common/base/log.h"

namespace edgelog::agent {
namespace {

constexpr Duration looks_for = seconds(10), looks_again_after = seconds(600);

}  // namespace

TopicProbe::TopicProbe(io::Loop& loop, io::MqttOptions server, Intake& intake)
    : loop_(loop), server_(std::move(server)), intake_(intake) {
  server_.client_id += "-topics";
}

bool TopicProbe::give_way(Instant now) {
  until_ = now;
  return client_ || now < gone_at_;
}

void TopicProbe::tend(Instant now) {
  if (client_) {
    if (now < until_ && intake_.wants_topics()) return;
    client_.reset();
    gone_at_ = now + milliseconds(500);
    if (intake_.trouble().empty() && intake_.wants_topics())
      LOG(info, "input {}: nothing is published at {}:{} that this agent may read", intake_.options().input,
          server_.host, server_.port);
    return;
  }
  if (now < next_ || !intake_.wants_topics()) return;
  next_ = now + looks_again_after;
  until_ = now + looks_for;
  io::MqttHandlers handlers;
  handlers.connected = [] {};
  handlers.disconnected = [](const std::string&) {};  // the input says it
  handlers.message = [this](const io::MqttMessage& message) { intake_.seen(message.topic); };
  handlers.published = [](std::uint64_t, int) {};
  handlers.refused = [](const std::string&, const std::vector<std::string>&) {};
  client_ = std::make_unique<io::MqttClient>(loop_, server_, std::move(handlers));
  client_->subscribe("#");
  client_->start();
}

}  // namespace edgelog::agent
