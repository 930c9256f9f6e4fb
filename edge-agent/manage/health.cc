#include "edge-agent/manage/health.h"

#include <algorithm>

namespace edgelog::agent {
namespace {

constexpr Duration lasts_after = seconds(10), subjects_pause = seconds(60), texts_pause = seconds(900);

bool needs_uplink(const fleet::Remark& remark) {
  return remark.subject == "uplink" || remark.subject.starts_with("stream ");
}

bool same_subjects(const std::vector<fleet::Remark>& a, const std::vector<fleet::Remark>& b) {
  return std::ranges::equal(a, b, {}, &fleet::Remark::subject, &fleet::Remark::subject);
}

}  // namespace

std::vector<fleet::Remark> Health::lasting(Instant now, const std::vector<fleet::Remark>& seen, Since& since) {
  Since still;
  std::vector<fleet::Remark> found;
  for (const fleet::Remark& remark : seen) {
    const Instant began = since.try_emplace(remark.subject, now).first->second;
    still.emplace(remark.subject, began);
    if (now - began >= lasts_after) found.push_back(remark);
  }
  since = std::move(still);
  return found;
}

void Health::observe(Instant now, const Remarks& seen, bool connected) {
  started_ = std::min(started_, now);
  std::vector<fleet::Remark> problems = seen.problems;
  if (!connected) std::erase_if(problems, needs_uplink);
  Remarks next{lasting(now, problems, problems_since_), lasting(now, seen.notes, notes_since_)};
  known_ = known_ || std::ranges::all_of(problems, needs_uplink) || now - started_ >= lasts_after;
  if (next == reported_) return;
  const bool reworded = same_subjects(next.problems, reported_.problems) && same_subjects(next.notes, reported_.notes);
  if (now < (reworded ? texts_free_at_ : subjects_free_at_)) return;
  reported_ = std::move(next);
  subjects_free_at_ = now + subjects_pause;
  texts_free_at_ = now + texts_pause;
}

}  // namespace edgelog::agent
