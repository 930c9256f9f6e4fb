#pragma once
// Follows edgelog.alerts for a snapshot: the open alarms, the mutes, and on request the history of all alerts.
#include <functional>

#include "ops/model/loss_acknowledgements.h"
#include "ops/model/notice.h"
#include "ops/model/search_text.h"

namespace edgelog::ops {

class AlertLog {
 public:
  static constexpr std::size_t notices_max = 300'000;

  explicit AlertLog(bool with_history) : with_history_(with_history) {}

  void add(const EventView& record);
  void clear();

  // The urgent ones first, and otherwise the newest.
  Notices alarms() const;
  // Alarms and faults, open and ended, the newest first. Empty without `with_history`.
  Notices history();
  std::vector<Mute> mutes(std::int64_t now_ms) const { return mutes_.active(now_ms); }
  void mark_acknowledged(std::vector<Loss>& losses) const { acknowledged_.mark(losses); }

 private:
  using ByKey = std::map<std::string, std::shared_ptr<const Notice>, std::less<>>;

  const bool with_history_;
  ByKey alarms_, others_;
  std::optional<Notices> sorted_;  // the history, until it changes
  Mutes mutes_;
  LossAcknowledgements acknowledged_;
  json::Reader reader_;
};

struct NoticeQuery {
  std::string show, site, text;  // the text is a part of the title, subject, note, site or labels
  std::function<std::string(const Notice&)> device_text = {};  // is searched too, for those who may see devices
};

struct NoticeListing {
  Notices rows;
  std::vector<std::pair<std::string_view, std::int64_t>> counts;  // how many each filter would show
};

// Up to `count` of the notices from `begin` on.
std::vector<Notice> copies_of(const Notices& notices, std::int64_t begin, std::int64_t count);

// Code::invalid names the filters that exist.
Result<NoticeListing> list(const Notices& notices, const NoticeQuery& query);

}  // namespace edgelog::ops
