#pragma once
// A restore brings back queries' results that count erased rows of a lake, and lists those rows' periods as awaited.
// No command waits for the lakes then, so `edgelog watch` lets the queries act once the lakes have obeyed again.
#include <set>

#include "erase/request/request.h"
#include "ops/kafka/reader.h"

namespace edgelog::ops::erasing {

class RestoredPeriods {
 public:
  // Takes each record of edgelog.connect.erasures.
  void note(const EventView& record);
  // It reads edgelog.undone only if a lake has answered since the last success.
  Status release(Cluster& cluster, const std::map<std::string, lake::Request>& requests);

 private:
  bool have_lakes_obeyed(const lake::Request& request) const;

  std::map<std::string, std::vector<std::string>> tables_;  // by lake
  std::set<std::string> replies_;                           // their keys
  bool has_news_ = false;
};

}  // namespace edgelog::ops::erasing
