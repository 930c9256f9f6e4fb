#pragma once
// Makes record batches of runs, and batches of batches: the bytes that the log keeps, MQTT carries and the
// cloud's log appends. The log's writer thread owns one.
#include <span>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/record/builder.h"
#include "common/uplink/origin_form.h"
#include "edge-agent/agent/run.h"
#include "edge-agent/core/effects.h"

namespace edgelog::agent {

// Consecutive events of a run, or a part of one.
struct RunPart {
  Bytes events;
  EventIndex first;      // of the first event
  WallMillis base_time;  // what the first event's difference is added to
};

// How the records of a batch are marked: see Seal and Reseal in core/effects.h.
struct Marking {
  EventIndex late_before{-1};
  WallMillis stamp{-1};
  Dating dating = {};
};

// Compressing a small event by itself saves a few percent on the link. But a bucket packs many batches together, and
// such an event then takes nearly four times the room.
enum class LoneEvents : unsigned char { plain, compressed };

class Sealer {
 public:
  explicit Sealer(record::Codec codec = record::Codec::gzip, LoneEvents lone = LoneEvents::plain)
      : codec_(codec), lone_(lone) {}

  void set_origin_form(uplink::OriginForm form) { origin_form_ = form; }
  // The batch of row.first to row.last; `parts` in order, without a hole in that range. Code::corrupt if they
  // do not have it.
  Result<Buffer> seal(const BatchRow& row, std::span<const RunPart> parts, const Marking& marking);
  // The records of `batch` (whose first event is `first`) that `row` names, as a batch of their own.
  Result<Buffer> reseal(const BatchRow& row, Bytes batch, EventIndex first, const Marking& marking);
  // `batch`: the bytes of op.from.
  Result<Buffer> copy_as_letters(const CopyAsLetters& op, Bytes batch, std::string_view agent);

 private:
  // Calls `use(index, time, record)` for row.count() records from `from` on, with `headers_` set, and seals the result.
  template <class Use>
  Result<Buffer> rebuild(const BatchRow& row, Bytes batch, EventIndex first, EventIndex from, const Use& use);
  void begin(const BatchRow& row);
  void add(const BatchRow& row, EventIndex index, WallMillis time, std::optional<Bytes> key, std::optional<Bytes> value,
           const Marking& marking);
  void note_doubts(const Dating& dating);
  Buffer finish(const BatchRow& row);

  record::Codec codec_;
  LoneEvents lone_;
  uplink::OriginForm origin_form_ = uplink::OriginForm::binary;
  record::BatchBuilder builder_;
  record::Compressor compressor_;
  record::Scratch scratch_;
  std::vector<record::HeaderView> headers_;  // of the record that is being added
  Buffer origin_;
  std::string taken_, lower_bound_, upper_bound_, skew_;  // values of headers
  WallMillis earliest_{-1}, latest_{-1};                  // when the first and the last event of the batch were taken
};

// Splits a run before `index`: no byte is copied or changed. Code::corrupt where the run does not reach there.
struct RunSplit {
  RunPart before, after;
};
Result<RunSplit> split_run(const RunPart& run, EventIndex index);

}  // namespace edgelog::agent
