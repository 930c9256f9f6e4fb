#pragma once
// When an agent's inputs could not hear (docs/internals/formats.md, "Input coverage"). The agent's report carries the
// present page of this record, and gateways keep two keys for each page in edgelog.sites. Pure.
//
//   hearing/AGENT/PAGE     the page as it was last reported
//   delivered/AGENT/PAGE   until when the agent was complete while it reported that page (completeness.h)
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"

namespace edgelog::fleet {

namespace unheard_reason {
inline constexpr const char* stopped = "stopped";
inline constexpr const char* power_cut = "power_cut";  // or a crash
inline constexpr const char* stalled = "stalled";      // The process was frozen, or the machine asleep.
inline constexpr const char* disconnected = "disconnected";
inline constexpr const char* session_lost = "session_lost";
inline constexpr const char* no_room = "no_room";
inline constexpr const char* turned_away = "turned_away";
inline constexpr const char* wrong_login = "wrong_login";
inline constexpr const char* server_dropped = "server_dropped";
inline constexpr const char* withheld = "withheld";
inline constexpr const char* unmapped = "unmapped";
inline constexpr const char* session_kept = "session_kept";  // A stop that is proved to have cost nothing.
inline constexpr const char* hub_down = "hub_down";
inline constexpr const char* several = "several";            // A full page has joined periods of different reasons.
inline constexpr const char* not_recorded = "not_recorded";  // The agent ran without keeping the record.
}  // namespace unheard_reason

// Reasons of gaps whose events no agent holds.
namespace missed_reason {
inline constexpr const char* queue_overflow = "queue_overflow";
inline constexpr const char* unread = "unread";
inline constexpr const char* replaced = "replaced";
}  // namespace missed_reason

inline constexpr WallMillis still_open{INT64_MAX};

struct UnheardPeriod {
  WallMillis from, until = still_open;
  std::string reason;
  std::string input = {};  // It is empty for all inputs.
  bool operator==(const UnheardPeriod&) const = default;
};

// Says that these are all periods from `since` on.
struct CoveragePage {
  std::string box;  // a random id of the agent's database
  WallMillis since{};
  bool is_new_box = false;       // The database was created with its record, and not by an earlier version.
  std::int64_t gaps_before = 0;  // how many gaps the database had made when its record began
  std::vector<UnheardPeriod> periods = {};

  std::string id() const;
  bool operator==(const CoveragePage&) const = default;
};
std::string encode(const CoveragePage& page);
std::optional<CoveragePage> decode_coverage_page(std::string_view json);

struct PageKey {
  enum class Of : std::uint8_t { coverage, delivered };
  Of of;
  std::string agent, page;  // The page is empty for an agent that keeps no record.
};
std::string key_of(const PageKey& key);
std::optional<PageKey> parse_page_key(std::string_view key);

// A new box that has not reported yet, and has gone offline with a backlog.
struct UnreportedBox {
  std::string id;  // Empty: there is none.
  std::int64_t backlog = 0;
  bool operator==(const UnreportedBox&) const = default;
};

// The value of both keys. `until` is when the gateway got the page, or until when the agent was complete.
struct PageRecord {
  WallMillis until;
  std::optional<CoveragePage> page = {};
  std::int64_t backlog = 0;   // of an agent that has gone offline
  std::string sole_box = {};  // the only box that has run under this name, while it has reported no page
  UnreportedBox unreported = {};
  bool operator==(const PageRecord&) const = default;
};
std::string encode(const PageRecord& record);
std::optional<PageRecord> decode_page_record(std::string_view value);

// The value in edgelog.gaps for a box that will not deliver its backlog. A time or count of 0 is unknown.
struct ReplacedBox {
  std::string agent;
  WallMillis complete_until, replaced_at;
  std::int64_t backlog = 0;
};
std::string encode(const ReplacedBox& gap);

}  // namespace edgelog::fleet
