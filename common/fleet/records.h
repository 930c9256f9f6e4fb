#pragma once
// The records of the compacted topic edgelog.sites, which has one partition (docs/internals/formats.md, "Sites"). Pure.
//
//   report/AGENT   written by gateways           how the site is, in its own words
//   order/AGENT    written by `edgelog fleet`    its settings, signed (order.h)
//   upgrade/AGENT  written by `edgelog fleet`    the release that it is to run, signed (upgrade.h)
//   labels/AGENT   written by `edgelog fleet`    its columns in sites.csv
//   forgotten/AGENT   written by `edgelog agent forget`; a gateway empties it when the site connects again
//
// A record without a value removes the key. Readers skip keys and fields that they do not know.
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/fleet/upgrade.h"

namespace edgelog::fleet {

inline constexpr std::string_view sites_topic = "edgelog.sites";
inline constexpr std::string_view questions_topic = "edgelog.questions";
inline constexpr std::string_view forgotten_mark = R"({"v":1,"forgotten":true})";
inline constexpr std::size_t report_bytes_max = 8 << 10;

// Questions and answers are in edgelog.questions.
enum class Kind : std::uint8_t { report, order, labels, question, answer, forgotten, upgrade };

struct Key {
  Kind kind;
  std::string agent;
};
std::string key_of(Kind kind, std::string_view agent);
std::optional<Key> parse_key(std::string_view key);

// A line of the agent's /readyz, such as {"input site", "127.0.0.1:1883: connection refused"}.
struct Remark {
  std::string subject, text;
  bool operator==(const Remark&) const = default;
};

enum class OrderState : std::uint8_t { none, waiting, trial, applied, refused, reverted };
std::string_view name_of(OrderState state);

struct OrderStatus {
  std::int64_t serial = 0;  // 0: there is no such order
  std::string bundle = {};  // its name
  std::string digest = {};  // of what the order sets
  OrderState state = OrderState::none;
  std::string reason = {};    // why it waits, or was refused or reverted
  std::int64_t messages = 0;  // real messages that it mapped before it was applied
  bool operator==(const OrderStatus&) const = default;
};

enum class UpgradeState : std::uint8_t { none, downloading, waiting, trial, applied, refused, reverted };
std::string_view name_of(UpgradeState state);

// What a site can take, and how far it is with its newest upgrade order.
struct UpgradeStatus {
  std::string processor = {};  // empty: the agent is of 0.5 or earlier
  std::string key = {};        // the fingerprint of the release key that it trusts, in hexadecimal; empty: no consent
  std::string obstacle = {};   // why it can take no upgrade although it has consented
  bool metered = false;
  Version running = {};       // the one that it keeps; a version on trial is not that yet
  std::string base = {};      // the digest of that version's files; empty: it can use no difference
  std::string received = {};  // the hash of the last upgrade order that came, whatever became of it

  // The rest is about that order. One that the site ignores is refused, and keeps the serial of the last valid one.
  std::int64_t serial = 0;
  std::string version = {};
  UpgradeState state = UpgradeState::none;
  std::string reason = {};   // why it waits, or was refused or reverted
  std::int64_t percent = 0;  // of the download, in coarse steps, since each change costs a report
  std::int64_t events = 0;   // that the log acknowledged during the trial

  bool falls_back = false;  // Its launcher is of 0.7 or later. Remote upgrades never replace the launcher.
  bool operator==(const UpgradeStatus&) const = default;
};

// All of its text comes from the site, so it is escaped wherever it is shown.
struct Report {
  std::string version, site, host;
  std::string run;                         // random for each start of the agent
  std::vector<Remark> problems;            // why the agent is not ready, once that has lasted for ten seconds
  std::vector<Remark> notes;               // what is off, but works
  bool managed = false;                    // it takes orders and answers questions
  OrderStatus running;                     // the last order that passed its trial; none: the site's own file
  OrderStatus last;                        // the newest order that it has received
  std::int64_t written_bytes_per_day = 0;  // to its disk, roughly; 0: not measured
  bool flash = false;                      // it spares that disk by fewer commits
  UpgradeStatus upgrade = {};
  std::string input_coverage = {};                   // a CoveragePage as JSON (coverage_page.h); empty: it tells none
  std::map<std::string, std::string> mappings = {};  // their names by input; agents up to 0.9 tell none
  bool operator==(const Report&) const = default;
};
// As JSON of at most report_bytes_max: long texts are cut, and the last remarks left out.
std::string encode(const Report& report);
std::optional<Report> decode_report(std::string_view json);

// The value of report/AGENT. A site sends a report only when it changes, so an old one is as true as a new one while
// the site is online. Agents up to 0.3 have none.
struct ReportRecord {
  Report report;
  std::int64_t received_ms = 0;  // by the gateway's clock
  bool twin = false;             // two machines take turns under this name
  std::string hash = {};         // of the report as the site sent it
};
// `report_json` is kept as it is, with any fields of later versions. decode_report() must accept it.
std::string encode_report_record(std::string_view report_json, std::int64_t received_ms, bool twin);
std::optional<ReportRecord> decode_report_record(std::string_view value);

using Labels = std::map<std::string, std::string>;
std::string encode_labels(const Labels& labels);
std::optional<Labels> decode_labels(std::string_view value);

// Twelve hexadecimal digits that tell one document from the next. They prove nothing.
std::string short_hash(std::string_view document);

}  // namespace edgelog::fleet
