#pragma once
// What `edgelog import --replace` would take away: the stored events of the file's devices, each device over the period
// of its own rows. It only reads.
#include "cli/import/records.h"
#include "cli/lake/requests.h"

namespace edgelog::ops::importing {

// Of the events on one side of a replacement.
struct PastFigures {
  struct Numbers {
    std::int64_t count = 0;
    double sum = 0, least = 0, greatest = 0;
  };
  std::int64_t events = 0;
  Period arrivals = {};
  std::map<std::string, Numbers> numbers = {};                            // by field
  std::map<std::string, std::set<std::string>, std::less<>> fields = {};  // that have a value, by device
  FieldKinds kinds = {};
};

struct StoredPast {
  PastFigures own, others;  // The former are of the replacing import.
};

struct ReplacementPlan {
  std::string id;                       // of the import
  std::optional<WallMillis> made = {};  // of its request, if an earlier run has stored that and nothing has come since
  PastFigures in_file = {}, stored = {};
  bool follows_another = false;  // An earlier replacement has reached into its period.
};

struct ReplacedEvents {
  std::string site, topic;
  EventFile& file;  // surveyed
};

// The cluster knows all topics.
Result<ReplacementPlan> plan_replacement(Cluster& cluster, const ReplacedEvents& events);
// As readers show them, from the log and the lake. It fails while the lake cannot give its share.
Result<StoredPast> read_stored_past(Cluster& cluster, const ReplacedEvents& events, const std::string& import);
// Of the events that the file would replace. If there are none, as after a restore, of its devices' other events.
Result<FieldKinds> read_stored_kinds(Cluster& cluster, const ReplacedEvents& events);
// Fails if a device would lose a field that --drop does not name.
Status check_keeps_fields(const ReplacementPlan& plan, const FileOptions& options);
// Fails if it would only add events, which points to a wrong site, device or time. After a restore that is right.
Status check_replaces_events(const ReplacementPlan& plan, const ReplacedEvents& events);
std::vector<std::string> describe_replacement(const ReplacementPlan& plan, const ReplacedEvents& events);

// It follows from the import, so that a repeated command finds it again.
std::string replacement_request_id(const std::string& import, const std::string& topic);
// Whether this import has taken the place of other events. The cluster knows all topics.
Result<bool> has_replaced(Cluster& cluster, const ImportRecord& record);

}  // namespace edgelog::ops::importing
