#include "edge-agent/adapters/site_commands.h"

#include <fmt/format.h>

#include <array>
#include <utility>

namespace edgelog::agent {
namespace {

// It stands where the notes of an input have that input's name.
constexpr const char* commands_name = "[[command]]";

InputNotes notes_of_commands(const InputRows& rows) {
  InputNotes notes;
  for (const NotesRow& row : rows.notes)
    if (row.input == commands_name) notes.apply(row.entries);
  return notes;
}

}  // namespace

SiteCommands::SiteCommands(commands::Settings settings, const InputRows& rows, std::uint64_t seed, Ports ports)
    : ports_(std::move(ports)),
      notes_(notes_of_commands(rows)),
      dispatcher_(now(), std::move(settings), uplink::RunId{static_cast<std::int64_t>(seed)}, notes_.values(),
                  dispatcher_ports()) {
  const auto delivered = [this](std::uint64_t ticket, const commands::Delivery& delivery) {
    dispatcher_.delivered(now(), ticket, delivery);
    settle();
  };
  for (const commands::Rule& rule : dispatcher_.rules())
    if (!outlets_.contains(rule.input))
      outlets_.emplace(rule.input, ports_.open_outlet(rule.input, {delivered, [this] { tick(); }}));
  const auto poll_again = [this] {
    dispatcher_.poll_again(now());
    settle();
  };
  const auto offered = [this](Bytes payload) {
    const auto offer = uplink::command_offer_in(payload);
    if (!offer) return false;
    dispatcher_.offered(now(), *offer);
    settle();
    return true;
  };
  ports_.driver.add_input(commands_name, *this);
  ports_.driver.on_commands({poll_again, offered});
}

SiteCommands::~SiteCommands() {
  ports_.driver.on_commands({});
  ports_.driver.remove_input(commands_name);
}

commands::Dispatcher::Ports SiteCommands::dispatcher_ports() {
  return {[this](const uplink::CommandPoll& poll) { return ports_.driver.publish_poll(uplink::encode(poll)); },
          [this](const commands::Entry& entry) {
            lacks_room_ = !store(entry);
            return !lacks_room_;
          },
          [this](const commands::Publication& one) { return outlets_.at(one.rule->input)->obstacle(one); },
          [this](std::uint64_t ticket, const commands::Publication& one, Duration time_left) {
            outlets_.at(one.rule->input)->publish(ticket, one, time_left);
          }};
}

bool SiteCommands::store(const commands::Entry& entry) {
  if (ports_.driver.disk_full()) return false;
  std::string notes;
  for (const auto& [key, value] : entry.notes) notes += InputNotes::entry(key, value);
  if (!entry.outcome)
    ports_.driver.keep_notes({commands_name, notes});
  else if (!store_outcome(entry, notes))
    return false;
  notes_.apply(notes);
  if (auto all = notes_.take_compacted()) ports_.driver.keep_notes({commands_name, std::move(*all), true});
  return true;
}

bool SiteCommands::store_outcome(const commands::Entry& entry, const std::string& notes) {
  const std::string value = fleet::outcome_json(*entry.outcome);
  const std::string proof = std::to_string(entry.proof);
  const std::array headers{EventHeader{uplink::header_proof, proof},
                           EventHeader{entry.correlation.name, entry.correlation.value}};
  const Content content{
      uplink::outcomes_topic, entry.key, value, {headers.data(), entry.correlation.name.empty() ? 1u : 2u}};
  Taken message;
  message.source.input = commands_name;
  message.notes = notes;
  if (ports_.driver.take(message, {&content, 1}).outcome != Outcome::taken) return false;
  outcomes_.at(static_cast<std::size_t>(entry.outcome->fate)).add();
  return true;
}

// The driver may call durable() at once, so this comes after the dispatcher has returned.
void SiteCommands::settle() {
  ports_.wake_at(dispatcher_.deadline());
  if (awaited_ == dispatcher_.stored()) return;
  awaited_ = dispatcher_.stored();
  ports_.driver.hurry();
  ports_.driver.when_durable(*this, awaited_);
}

void SiteCommands::durable(std::uint64_t entries) {
  dispatcher_.durable(now(), entries);
  settle();
}

void SiteCommands::resume() {
  if (lacks_room_) tick();
}

void SiteCommands::tick() {
  dispatcher_.tick(now());
  settle();
}

void SiteCommands::stop() {
  dispatcher_.stop(now());
  settle();
}

std::string SiteCommands::problem() const {
  for (const auto& [input, outlet] : outlets_)
    if (const std::string text = outlet->problem(); !text.empty()) return fmt::format("input {}: {}", input, text);
  return dispatcher_.problem();
}

MetricList SiteCommands::metrics() const {
  MetricList all;
  for (std::size_t i = 0; i < outcomes_.size(); ++i)
    all.add("edgelog_agent_commands_total", "Commands to which this agent has given an outcome.", outcomes_[i],
            {{"outcome", std::string(fleet::name_of(static_cast<fleet::Fate>(i)))}});
  return all;
}

}  // namespace edgelog::agent
