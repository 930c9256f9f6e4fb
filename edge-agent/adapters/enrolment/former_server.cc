#include "edge-agent/adapters/enrolment/former_server.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <iostream>

#include "common/enrol/form.h"
#include "common/io/files.h"
#include "common/text/numbers.h"
#include "common/uplink/names.h"
#include "edge-agent/adapters/enrolment/enrolment.h"
#include "edge-agent/adapters/log/copy_folder.h"

namespace edgelog::agent {
namespace {

std::string decision_path(const std::string& data) { return enrolment_files(data).folder + "/former-server"; }

enrol::Form read_decision(const std::string& data) {
  const auto line = io::read_file(decision_path(data));
  return line ? enrol::Form::parse(line->substr(0, line->find('\n'))) : enrol::Form();
}

struct DeliveredEvents {
  std::int64_t count = 0;           // without the agent's own reports of gaps
  std::vector<std::string> ends{};  // INDEX:TOPIC of each stream's last copy
};

DeliveredEvents count_delivered_events(const std::string& data) {
  DeliveredEvents events;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(data + "/agent.copies", error), end; entry != end;
       entry.increment(error)) {
    const std::string topic = entry->path().filename().string();
    const CopyFolder copies(entry->path().string());
    if (copies.empty()) continue;
    events.ends.push_back(fmt::format("{}:{}", copies.last().value(), topic));
    if (topic == uplink::gaps_topic) continue;
    copies.read(EventIndex{0}, [&events](const BatchCopy& copy) {
      events.count += copy.last - copy.first + 1;
      return true;
    });
  }
  return events;
}

// Either answer is final, so nothing is assumed.
Result<bool> ask_to_resend() {
  if (::isatty(STDIN_FILENO) == 0)
    return Error{
        Code::invalid,
        "there is no terminal to ask on. Add --resend to send them to this server, whose users can then read "
        "them, or --no-resend to give them up for good. This site is not enrolled yet, and the same code still works"};
  for (std::string answer;;) {
    fmt::print(stderr, "Send them to this server, whose users can then read them? Type yes or no: ");
    if (!std::getline(std::cin, answer))
      return Error{Code::invalid, "expected yes or no. This site is not enrolled yet, and the same code still works"};
    if (answer == "yes" || answer == "no") return answer == "yes";
  }
}

Status check_repeated_enrolment(const ServerChange& change, const enrol::Form& decision) {
  if (change.resends != true || decision.text("resend") != "no") return Ok{};
  return Error{Code::invalid,
               "--resend: this site has enrolled at this server before, without its earlier events. They cannot "
               "follow newer ones, so run this again without --resend"};
}

}  // namespace

Status decide_on_former_events(const ServerChange& change) {
  const enrol::Form earlier = read_decision(change.data);
  if (change.new_ca == change.former_ca) return check_repeated_enrolment(change, earlier);
  // The former server is back, restored from its backup. It may have all that it lacks.
  if (change.new_ca == earlier.text("ca")) return io::replace_file(decision_path(change.data), "");
  const DeliveredEvents events = count_delivered_events(change.data);
  if (events.ends.empty()) return Ok{};
  if (events.count > 0) {
    fmt::print("This site still has {} {} that it delivered to its former server.\n", events.count,
               events.count == 1 ? "event" : "events");
    std::fflush(stdout);
  }
  const Result<bool> answer = change.resends || events.count == 0 ? change.resends.value_or(false) : ask_to_resend();
  TRY(answer);
  const bool resends = *answer;
  enrol::Form decision{{"v", "1"}, {"ca", change.former_ca}, {"resend", resends ? "yes" : "no"}};
  decision.add("last", events.ends);
  TRY(io::replace_file(decision_path(change.data), decision.encode() + '\n'));
  if (events.count > 0)
    fmt::print("{}\n", resends ? "The agent sends them to this server."
                               : "This server does not get them, and counts them as lost.");
  return Ok{};
}

FormerServer read_former_server(const std::string& data) {
  const enrol::Form decision = read_decision(data);
  FormerServer former{.resends = decision.text("resend") == "yes"};
  for (const std::string& end : decision.texts("last"))
    former.last_delivered[end.substr(end.find(':') + 1)] = EventIndex{text::number_in<std::int64_t>(end)};
  return former;
}

}  // namespace edgelog::agent
