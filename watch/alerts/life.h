#pragma once
// The one life of every alarm. README.md has the diagram and the invariants. Nothing else changes an alarm's stage.
#include "ops/model/notice.h"

namespace edgelog::ops::watch {

// It follows from the stored fields, so the records of earlier versions have one too.
enum class Stage : std::uint8_t {
  held,    // It is open, and no destination is to hear of it yet.
  missed,  // It ended while it was held.
  told,
  taken,    // Somebody is on it.
  calming,  // It flaps, and is off for now.
  ended
};
Stage stage_of(const Notice& alarm);

enum class Ending : std::uint8_t { source, acknowledgement, force, successor, rule };

// An entry of the journal, by which the destinations hear of a step.
struct Telling {
  std::int64_t id, wall_ms;
};

// Takes one alarm through its steps. A step that its stage does not allow is a bug of the caller (A1).
class Life {
 public:
  static constexpr std::int64_t first_reminder_ms = 5 * 60'000, reminder_ms_max = 86'400'000;

  explicit Life(Notice& alarm) : alarm_(alarm) {}

  void tell(Telling telling);
  void remind(Telling telling);
  // Changes nothing if it has this person and this note already.
  void take(const Acknowledgement& person, Telling telling);
  // Counts a further onset.
  void recur();
  void calm(std::int64_t wall_ms);
  // Its door has closed. Those who have heard that it stood open will hear of the alarm's end.
  void close_door();
  void end(Ending ending, std::int64_t ended_ms, Telling telling);

 private:
  bool is_in(std::initializer_list<Stage> stages) const;

  Notice& alarm_;
};

// What an acknowledgement does to an open alarm; nothing: it does not end it.
std::optional<Ending> ending_by(const Acknowledgement& acknowledgement, const Notice& alarm);
// Whether it is repeated until somebody takes it.
bool awaits_taker(const Notice& alarm);
// Whether its forced or held door has been open for half an hour.
bool has_stood_open(const Notice& alarm, std::int64_t wall_ms);
// How long until its next reminder, which is overdue if that is negative. Nothing: it needs none.
std::optional<std::int64_t> time_to_reminder(const Notice& alarm, std::int64_t wall_ms);

}  // namespace edgelog::ops::watch
