#pragma once
// Makes the requests of an erasure, an undo and a replacement, which is all that these differ in. Each function fills
// an act whose lakes were found.
#include "cli/import/records.h"
#include "erase/run/conditions.h"
#include "erase/run/store.h"

namespace edgelog::ops::erasing {

struct Selection {
  std::vector<Where> conditions = {};
  bool anywhere = false;
  bool takes_all_topics = false;
  bool takes_only_named = false;  // and neither their results nor their copies
};

// The act has its named topics and its period. Returns sentences for the preview on what else the requests cover.
Result<std::vector<std::string>> request_erasure(Act& act, const Selection& selection);
// Refuses a field that no event has. It would find nothing, and pass for a complete erasure.
Status check_fields(const Act& act, const Selection& selection, const Preview& preview);
std::vector<std::string> notes_on_unmet_values(const Act& act, const Selection& selection, const Preview& preview);
std::vector<std::string> notes_on_copies(const Act& act);
// In UTC, so that it shows how a date without a zone was read.
std::string period_phrase(const Act& act);

// The imports are marked as undone. This also stores the requests.
Status request_undo(Act& act, const std::vector<importing::ImportRecord>& records);

struct Replacement {
  std::string topic;
  std::vector<std::string> keys = {};  // one for each period
  lake::ReplacedPast past;
  WallMillis made;
};
// Its import is stored.
Status request_replacement(Act& act, const Replacement& replacement);

}  // namespace edgelog::ops::erasing
