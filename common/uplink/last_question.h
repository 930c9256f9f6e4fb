#pragma once
// At the end of its trial, a version asks whether its order stands by requesting the second byte of its download.
// A gateway answers that only after it has read the log again, so it knows every withdrawal from before the question.
#include "common/uplink/download.h"

namespace edgelog::uplink {

inline constexpr std::int64_t last_question_position = 1;

inline bool is_last_question(const DownloadRequest& request) {
  return request.position == last_question_position && request.length == 1;
}

}  // namespace edgelog::uplink
