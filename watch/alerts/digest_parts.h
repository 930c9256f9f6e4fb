#pragma once
// The parts of the daily digest that the journals know, and when a digest is due.
#include "ops/devices/digest.h"
#include "watch/alerts/ledger.h"

namespace edgelog::ops::watch {

struct DigestSources {
  const Repeats& repeats;
  const DetectorTable& detectors;
  Journal& faults;
  const std::vector<Finding>& mishaps;  // see past_mishaps()
  SiteFacts facts;
};

// Adds the noisiest devices and what is only on record, as far as this audience hears of them. Of the unheard devices,
// it keeps those that no earlier digest had.
void complete_digest(Digest& digest, const Audience& audience, const DigestSources& sources, std::int64_t wall_ms);

// A digest goes out once a day, or `pause_ms` after the last one if the overdue devices have changed. `faults` keeps
// both.
bool is_digest_due(Journal& faults, const Audience& audience, const Digest& digest, std::int64_t pause_ms, Now now);
void note_digest_sent(Journal& faults, const Audience& audience, const Digest& digest, std::int64_t wall_ms);

}  // namespace edgelog::ops::watch
