#include "streams/engine/bad_rows.h"

#include <utility>

namespace edgelog::streams {

Status BadRows::good_rows(const Take& take, std::size_t end) {
  number_ = 0;
  return window_.rows([&](std::size_t source, const Row& row) -> Status {
    if (number_ < end && !skipped_.contains(number_)) TRY(take(source, row));
    ++number_;
    return Ok{};
  });
}

Status BadRows::find_more(const Error& failure) {
  if (failure.code != Code::invalid || !window_.run([](const Take&) -> Status { return Ok{}; })) return failure;
  if (!std::exchange(searched_single_rows_, true)) {
    TRY(find_single_rows());
    if (!skipped_.empty()) return Ok{};
  }
  return find_first_of_several(failure);
}

// Most bad rows fail on their own, as malformed JSON does. One pass finds any number of them.
Status BadRows::find_single_rows() {
  constexpr std::size_t block_rows = 512, block_bytes = 1 << 20;
  std::vector<Copy> block;
  std::size_t bytes = 0;
  TRY(good_rows([&](std::size_t source, const Row& row) -> Status {
    pack_row(block.emplace_back(Copy{number_, source, ""}).packed, row);
    bytes += block.back().packed.size();
    if (block.size() < block_rows && bytes < block_bytes) return Ok{};
    bytes = 0;
    return search(std::exchange(block, {}));
  }));
  return search(block);
}

Status BadRows::search(std::span<const Copy> rows) {
  Status status = window_.run([&](const Take& take) -> Status {
    for (const Copy& copy : rows) TRY(take(copy.source, copy.row()));
    return Ok{};
  });
  if (status || rows.empty() || status.error().code != Code::invalid) return status;
  if (rows.size() > 1) {
    TRY(search(rows.first(rows.size() / 2)));
    return search(rows.subspan(rows.size() / 2));
  }
  skipped_.insert(rows[0].number);
  window_.reject(rows[0].source, rows[0].row(), status.error().what);
  return Ok{};
}

// Other rows fail only together, as in a sum or a join. Finding the first takes about twenty runs over the whole
// window, so a key that is found again and again loses its remaining rows too.
Status BadRows::find_first_of_several(const Error& failure) {
  constexpr std::size_t bisections_max = 100, blames_max = 3;
  if (++bisections_ > bisections_max)
    return Error{Code::invalid,
                 failure.what + "; too many keys of one window cause this: exclude their records with WHERE or CASE"};
  TRY(good_rows([](std::size_t, const Row&) -> Status { return Ok{}; }));
  std::size_t good = 0;
  for (std::size_t bad = number_; good + 1 < bad;) {
    const std::size_t middle = (good + bad) / 2;
    Status status = window_.run([&](const Take& take) { return good_rows(take, middle); });
    if (!status && status.error().code != Code::invalid) return status;
    (status ? good : bad) = middle;
  }
  if (skipped_.contains(good)) return failure;  // it fails at random
  const std::string* lost_key = nullptr;
  return good_rows([&](std::size_t source, const Row& row) -> Status {
    if (number_ != good && (lost_key == nullptr || row.key != *lost_key)) return Ok{};
    if (const auto blamed = blames_.try_emplace(std::string(row.key)).first;
        ++blamed->second >= blames_max && !row.key.empty())
      lost_key = &blamed->first;
    skipped_.insert(number_);
    window_.reject(source, row, failure.what);
    return Ok{};
  });
}

}  // namespace edgelog::streams
