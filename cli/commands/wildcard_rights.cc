#include "cli/commands/wildcard_rights.h"

#include <algorithm>

#include "ops/kafka/write_denials.h"

namespace edgelog::ops::cli {
namespace {

// A name or prefix that begins with "edgelog." is meant for our topics. Any other reaches them by accident.
bool lets_write(const Rights& rights, std::string_view topic, bool on_purpose) {
  return std::ranges::any_of(rights, [&](const Right& right) {
    return allows_on_topic(right, Operation::write, topic) && right.name.starts_with("edgelog.") == on_purpose;
  });
}

}  // namespace

void protect_own_topics(const Rights& wanted, const Rights& after, UserChange& change) {
  for (const Right& denial : write_denials()) {
    const bool is_meant = is_administrator(after) || lets_write(after, denial.name, true);
    if (!after.contains(denial)) {
      if (!is_meant && lets_write(wanted, denial.name, false)) change.added.insert(denial);
    } else if (is_administrator(wanted) || lets_write(wanted, denial.name, true) ||
               (!is_meant && !lets_write(after, denial.name, false))) {
      change.removed.insert(denial);
    }
  }
}

}  // namespace edgelog::ops::cli
