#include "connect/worker/removal.h"

#include <cstdio>

#include <algorithm>
#include "connect/adapters/postgres_slot.h"
#include "connect/worker/kinds.h"

namespace edgelog::connect {

Result<bool> drop_slot(const SourceConfig& source) {
  Postgres database({source.database.url, source.database.password_file});
  TRY(database.connect());
  PostgresSlot slot(database, source.name);
  if (auto locked = slot.lock(); !locked)
    return locked.error().code == Code::exists
               ? Error{Code::locked, "a worker still runs this source: stop all workers first"}
               : locked.error();
  TRY(slot.check_ours(source.table));
  return slot.remove();
}

int remove_source(const ConnectConfig& config, const std::string& name) {
  for (const SourceConfig& source : config.sources) {
    if (source.name != name || !database_kind(source.database.url)->no_changes.empty()) continue;
    const auto removed = drop_slot(source);
    if (!removed) {
      std::fprintf(stderr, "%s: %s\n", name.c_str(), removed.error().what.c_str());
      return 1;
    }
    std::string slot = "edgelog_" + name;
    std::ranges::replace(slot, '-', '_');
    std::printf("%s: %s %s. Remove [source.%s] from the file, or the next start creates them again.\n", name.c_str(),
                *removed ? "dropped replication slot and publication" : "there is no replication slot or publication",
                slot.c_str(), name.c_str());
    return 0;
  }
  std::fprintf(stderr, "--remove-source: expected the NAME of a PostgreSQL [source.NAME] in the file, got \"%s\"\n",
               name.c_str());
  return 2;
}

}  // namespace edgelog::connect
