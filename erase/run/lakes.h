#pragma once
// The lakes as a store. They follow the requests themselves, so it waits for their replies, and checks their files.
#include "erase/run/store.h"

namespace edgelog::ops::erasing {

// Prints as CSV the rows that the act's only request would take.
Status list_lake_rows(Act& act);

}  // namespace edgelog::ops::erasing
