#pragma once
// Decides where a table goes on in a partition, from its stored position and what the log says.
#include <optional>

#include "lake/iceberg/metadata.h"

namespace edgelog::lake {

struct LogFacts {
  std::int64_t first = 0, end = 0;
  std::int64_t epoch = -1;
  std::int64_t fork = -1;           // Where a restore took the log back to since the position's epoch, or -1.
  std::optional<bool> same_record;  // Whether the position's last record is unchanged; nothing if it is gone.
};

struct Resumption {
  enum Kind : unsigned char {
    goes_on,
    restored,  // It goes on at the fork, and keeps the rows of the records that the log lost.
    waits,     // A transaction is open since a restore.
    replaced,  // This is another topic or log, so a person has to decide.
  };
  Kind kind = goes_on;
  Position position;
  std::int64_t missing = 0;  // Offsets that retention took before they were read.
};

Resumption resume(std::optional<Position> stored, const LogFacts& log);

}  // namespace edgelog::lake
