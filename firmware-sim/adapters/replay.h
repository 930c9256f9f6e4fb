#pragma once
// Recordings as a source of events, in the order of their files. Two layouts:
//   table   one file after the other; a column names the device, or there is only one
//   series  one file per series (a directory or a tar archive), merged by time; the file's name is the device
// A row that cannot be read ends the replay, or is skipped and counted.
#include <cstdint>
#include <memory>
#include <optional>
#include <queue>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "firmware-sim/adapters/recording.h"
#include "firmware-sim/core/source.h"

namespace edgelog::firmware {

struct ReplayConfig : RecordingConfig {
  std::vector<std::string> inputs;
  bool series = false;
  std::string device = "device";  // of tables without a column that names it
  bool skip_bad_rows = false;
  double speed = 0;                   // times as fast as it was recorded; 0: as fast as possible
  std::int64_t rate = 0;              // events per second at most; 0: no limit
  std::uint64_t rows_max = 0;         // of all parts together; 0: all
  std::uint64_t part = 0, parts = 1;  // only devices whose name_part is `part`
};

class Replay : public EventSource {
 public:
  static Result<std::unique_ptr<Replay>> open(ReplayConfig config);

  Instant deadline() const override { return front_ ? due_ : never; }
  const Made& front() const override { return *front_; }
  void pop() override;
  // What ended it before its end.
  const std::optional<Error>& failure() const { return failure_; }
  std::uint64_t rows() const { return rows_; }  // read so far, of all parts

 private:
  using Head = std::pair<std::int64_t, std::size_t>;  // time, series

  explicit Replay(ReplayConfig config) : config_(std::move(config)) {}
  Status start();
  Status advance();  // fills front_, or leaves it empty at the end
  Status open_series(const std::string& input);
  Result<Recording*> next_table_row();
  Result<Recording*> next_series_row();
  Result<bool> next_row(Recording& recording);
  Status push_head(std::size_t series);
  Status skip(const Error& error);  // or gives the error back
  bool is_ours(std::string_view device) const;
  void set_due(const Recording& row);

  ReplayConfig config_;
  Form form_;
  std::optional<text::Encoding> encoding_;
  std::size_t next_input_ = 0;
  std::optional<Recording> table_;
  std::vector<std::unique_ptr<Recording>> series_;
  std::priority_queue<Head, std::vector<Head>, std::greater<>> heads_;
  std::optional<std::size_t> taken_;  // the series whose next row is still to be read
  std::optional<Made> front_;
  Instant due_{};
  std::int64_t made_ = 0;
  std::optional<WallMillis> begin_;
  std::optional<Error> failure_;
  std::uint64_t rows_ = 0, skipped_ = 0;
};

}  // namespace edgelog::firmware
