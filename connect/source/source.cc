#include "connect/source/source.h"

#include <algorithm>

#include "common/base/log.h"
#include "common/rdkafka/denial.h"

namespace edgelog::connect {

Source::Source(SourceSettings settings, LogReader& reader, LogWriter& writer, TableReader& table, Report& report,
               Clock clock, const std::atomic<bool>& stop)
    : settings_(std::move(settings)),
      reader_(reader),
      table_(table),
      report_(report),
      clock_(std::move(clock)),
      stop_(stop),
      scan_(settings_.name, settings_.topic, reader, report, stop),
      outbox_(settings_.name, settings_.topic, writer, report),
      comparison_(settings_.rows_max, scan_, outbox_),
      worked_(clock_()) {
  outbox_.refused = [this](const Outbox::Letter& letter) -> Status {
    comparison_.note_refused(letter);
    return Ok{};
  };
}

Status Source::run() {
  while (!stop_) {
    TRY(reader_.usable());
    const auto& assigned = reader_.assigned();
    const bool leads =
        std::any_of(assigned.begin(), assigned.end(), [](const Place& place) { return place.partition == 0; });
    if (!leads || clock_() < next_) {
      TRY(idle(leads));
      continue;
    }
    const auto status = compare();
    working_ = bool(status);
    if (!status && !stop_) pause(status.error().what);
  }
  return Ok{};
}

Status Source::idle(bool leads) {
  if (leads && working_) report_.state("running", comparison_.note());
  if (!leads && rdkafka::is_group_denial(reader_.problem())) return Error{Code::unsupported, reader_.problem()};
  if (!leads && !reader_.problem().empty()) {
    // Fails if the log is down or the topic was deleted; the restart creates it again.
    TRY(reader_.ends({settings_.topic, 0}));
  }
  if (!leads && reader_.joined()) {
    report_.waiting.set(0);
    report_.state("standby", "another worker copies this table");
  }
  std::vector<Record> records;
  reader_.poll(10'000, 8 << 20, milliseconds(100), records);
  for (const Record& record : records) TRY(comparison_.learn(record));
  return Ok{};
}

Status Source::compare() {
  if (generation_ != reader_.generation()) {
    TRY(comparison_.begin());
    generation_ = reader_.generation();
  }
  TRY(comparison_.catch_up());
  TRY(comparison_.write(table_));
  on_copied();
  backoff_.succeeded();
  worked_ = clock_();
  next_ = worked_ + settings_.every;
  report_.waiting.set(0);
  return Ok{};
}

void Source::pause(const std::string& reason) {
  const Duration wait = backoff_.next();
  LOG(warning, "{}: {}; retrying in {} s", settings_.name, reason, wait.value() / seconds(1).value());
  report_.state("waiting", reason);
  report_.waiting.set((clock_() - worked_).value() / seconds(1).value());
  next_ = clock_() + wait;
}

}  // namespace edgelog::connect
