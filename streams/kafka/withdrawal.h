#pragma once
// Takes the progress out of the checkpoints of a query whose file was removed, so that its readers stop waiting for it,
// wherever they run. Its offsets stay, and it continues there if its file returns. A query with windows is never
// withdrawn: it still owes the results of its open windows.
#include <atomic>
#include <string>

#include "streams/kafka/assignment.h"
#include "streams/kafka/group_checkpoints.h"

namespace edgelog::streams {

// Whether the query has no windows, and some task of it last ran in this service.
bool may_withdraw(const Environment& environment, const GroupCheckpoints& checkpoints);
// It blocks. It fences each such task and reads its offsets again, so it cannot undo the commit of a new owner.
Status withdraw(const Environment& environment, const std::string& query, GroupReader& groups,
                const std::atomic<bool>& stop);

}  // namespace edgelog::streams
