#pragma once
// A restore keeps what was erased or undone after its backup. It adds those records to the new log and lists the places
// of their events before any broker opens it, so no reader shows the events in between.
#include <set>

#include "cli/backup/erasure_records.h"
#include "cli/backup/present_log.h"
#include "cloud-broker/restore/drivers/log_builder.h"
#include "erase/request/request.h"

namespace edgelog::backup {

class LaterErasures {
 public:
  // Takes the records that lie beside the backup file.
  void read_beside(const Path& backup, const std::string& cluster_id, const std::string& identity);
  // Takes those of the log that the restore replaces. They are the newest, so call it last.
  void read_present(PresentLog& present);
  // Why erasures may be missing although something has recorded them. Empty if all could be read.
  std::string problem() const { return has_read_present_ ? "" : problem_; }

  // Adds the topics and rights that the records need.
  Status add_to(restore::LogBuilder& builder, const restore::Plan& plan);
  // The last step of builder.finish().
  Status add_records(broker::Store& store, const broker::Controller& controller, const restore::Plan& plan);
  // After add_records(): the ids of the imports that have replaced events since the backup.
  const std::set<std::string>& replacing_imports() const { return replacing_imports_; }
  // After builder.finish().
  std::vector<std::string> report(const restore::Plan& plan) const;

 private:
  Status add_topic(restore::LogBuilder& builder, const restore::Plan& plan, const std::string& name) const;
  Status hide_events(broker::Store& store, const broker::Controller& controller, const restore::Plan& plan,
                     const std::vector<lake::Request>& requests);

  ErasureRecords records_;
  bool has_read_file_ = false, has_read_present_ = false, has_unsearched_history_ = false;
  std::string problem_;
  std::vector<std::string> replacements_;  // a line for each whose import is later than the backup
  std::set<std::string> replacing_imports_;
  std::int64_t requests_ = 0, imports_ = 0, events_ = 0;
};

}  // namespace edgelog::backup
