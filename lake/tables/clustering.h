#pragma once
// Brings each device's rows together, among more rows than memory can sort. It sorts one run at a time, and keeps it
// as packed slices. Slices with similar first rows then make a new run, which is sorted again. So a device ends up in a
// few row groups, although the order across them is not exact. One thread.
#include <functional>
#include <string>
#include <tuple>
#include <vector>

#include "lake/parquet/reader.h"
#include "lake/rows/order.h"

namespace edgelog::lake {

inline constexpr std::size_t sorted_bytes = 12 << 20;  // A rewrite sorts about so much at a time.
inline constexpr std::size_t clustered_group_rows = 32'768;

class Clustering {
 public:
  using WriteGroup = std::function<void(const Rows&, const MonthSpan&)>;

  // The columns must outlive it.
  Clustering(const Columns& columns, WriteGroup write) : columns_(columns), write_(std::move(write)) {}

  // Takes a run of about `sorted_bytes`.
  Status add(Rows run);
  // Writes all rows that it holds.
  Status flush();

 private:
  struct Slice {
    std::tuple<std::string, std::string, std::int64_t> first_row;  // site, device and time
    std::size_t run = 0, rows = 0;
    std::string packed;
  };

  void write_sorted(Rows run);

  const Columns& columns_;
  const WriteGroup write_;
  std::vector<parquet::Footer> runs_;  // Without their groups.
  std::vector<Slice> slices_;
  std::size_t held_bytes_ = 0;
};

}  // namespace edgelog::lake
