#pragma once
// How a site's report, order, questions and answers travel (docs/internals/formats.md, "Sites"). Each is one byte for
// its kind, and then the document, which gateways only carry.
//
//   edgelog/1/hb/<agent>   agent    a report with its Stamp, or an answer; only when a gateway has asked for it
//   edgelog/1/ack/<agent>  gateway  a request for the report, an order, a question, or an upgrade order
//
// A heartbeat carries the Stamp when the gateway may not know it. The gateway compares it with the log, and asks for
// the report or sends the order until they agree. Agents and gateways up to 0.3 ignore all of this.
#include <optional>
#include <string>
#include <string_view>

#include "common/uplink/site_list.h"

namespace edgelog::uplink {

inline constexpr std::size_t answer_bytes_max = 256 << 10;
inline constexpr std::size_t signed_bytes_max = 65 << 10;  // of an order or a question, with its signature

// The numbers go on from those of site_list.h.
enum class Document : std::uint8_t { report_request = 4, report, order, question, answer, upgrade };

struct Carried {
  Document kind;
  std::string_view text;
};
Buffer encode(Carried document);
// Nothing for any other message. The text is a view into `payload`.
std::optional<Carried> document_in(Bytes payload);

struct Stamp {
  std::string run;                        // random for each start of the agent
  std::string report = {};                // the hash of its report; empty: it has none yet
  std::optional<std::string> order = {};  // the hash of the last order that came, if any; nothing: it takes no orders
  std::string box = {};                   // the id of its database; empty up to 0.8, and without a coverage record
  bool operator==(const Stamp&) const = default;
};
void add_stamp(Properties& properties, const Stamp& stamp);
std::optional<Stamp> stamp_in(const Properties& properties);

// Of the state "offline" of an agent that stops in order. Its will has none, and neither has an agent up to 0.8.
Properties goodbye_properties();
bool is_goodbye(const Properties& properties);

}  // namespace edgelog::uplink
