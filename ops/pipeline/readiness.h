#pragma once
// Whether a job has come up after a change. `edgelog apply` and `edgelog-streams reload` both wait for that. Pure.
#include <string_view>

#include "ops/model/jobs.h"

namespace edgelog::pipeline {

// A job that waits for a topic which does not exist yet is as far as it can come.
inline bool awaits_input(const ops::Job& job) {
  const std::string_view reason = job.reason;
  return job.state == "waiting" && ((reason.starts_with("topic ") && reason.ends_with(" does not exist")) ||
                                    reason.find("Unknown topic or partition") != std::string_view::npos);
}

inline bool is_working(const ops::Job& job) { return job.state == "running" || awaits_input(job); }

// It needs more time, and nothing says that it will fail.
inline bool is_starting(const ops::Job& job) {
  return job.state == "starting" || job.state == "assigned" || job.reason == "joining its group" ||
         job.reason.find("has copied its whole table") != std::string::npos;
}

}  // namespace edgelog::pipeline
