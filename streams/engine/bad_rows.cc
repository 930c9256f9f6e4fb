#include "streams/engine/bad_rows.h"

#include <algorithm>
#include <utility>

namespace edgelog::streams {
namespace {

void add_fingerprints(std::set<std::size_t>& to, const std::vector<Output>& results) {
  for (const Output& result : results) to.insert(std::hash<std::string>()(result.key + '\0' + result.value));
}

}  // namespace

Status BadRows::good_rows(const Take& take) {
  number_ = 0;
  return window_.rows([&](std::size_t source, const Row& row) -> Status {
    if (!skipped_.contains(number_)) TRY(take(source, row));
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

Result<bool> BadRows::succeeds(const Choice& chosen) {
  const Status status = window_.run([&](const Take& take) {
    return good_rows(
        [&](std::size_t source, const Row& row) -> Status { return chosen(source, row) ? take(source, row) : Ok{}; });
  });
  if (!status && status.error().code != Code::invalid) return status.error();
  return static_cast<bool>(status);
}

Result<BadRows::Suspect> BadRows::first_failing(std::size_t end, std::size_t with) {
  Suspect first;
  while (first.number + 1 < end) {
    const std::size_t middle = (first.number + end) / 2;
    const auto fine = succeeds([&](std::size_t, const Row&) { return number_ < middle || number_ == with; });
    if (!fine) return fine.error();
    (*fine ? first.number : end) = middle;
  }
  TRY(good_rows([&](std::size_t source, const Row& row) -> Status {
    if (number_ == first.number) first = {number_, source, std::string(row.key)};
    return Ok{};
  }));
  return first;
}

// Whether some rows give a result with the suspect that neither they nor the suspect give alone. The key of `other` may
// have more bad rows, so the first attempt leaves it out.
Result<bool> BadRows::has_good_partner(const Suspect& suspect, const Suspect& other, std::size_t rows) {
  constexpr std::size_t attempts_max = 48;
  struct Stretch {
    std::size_t from, to;
    bool with_other_key;
  };
  std::set<std::size_t> alone;
  const auto fine_alone = succeeds([&](std::size_t, const Row&) { return number_ == suspect.number; });
  if (!fine_alone || !*fine_alone) return fine_alone;
  add_fingerprints(alone, window_.results);
  std::vector<Stretch> stretches{{0, rows, true}, {0, rows, false}};
  for (std::size_t attempt = 0; attempt < attempts_max && !stretches.empty(); ++attempt) {
    const Stretch stretch = stretches.back();
    stretches.pop_back();
    const auto is_partner = [&](std::size_t source, const Row& row) {
      return number_ >= stretch.from && number_ < stretch.to && number_ != suspect.number && number_ != other.number &&
             (stretch.with_other_key || source != other.source || row.key != other.key);
    };
    auto fine = succeeds(
        [&](std::size_t source, const Row& row) { return number_ == suspect.number || is_partner(source, row); });
    std::set<std::size_t> together, apart = alone;
    if (fine && *fine) {
      add_fingerprints(together, window_.results);
      fine = succeeds(is_partner);
    }
    if (!fine) return fine;
    if (*fine) {
      add_fingerprints(apart, window_.results);
      if (!std::ranges::includes(apart, together)) return true;
    } else if (const std::size_t middle = (stretch.from + stretch.to) / 2; middle > stretch.from) {
      stretches.push_back({middle, stretch.to, stretch.with_other_key});
      stretches.push_back({stretch.from, middle, stretch.with_other_key});
    }
  }
  return false;
}

// A bad value in a join fails only once its partner is there too. That partner may be the setpoint of many devices, so
// it stays if it works with other rows and the earlier row does not.
Result<std::size_t> BadRows::choose_culprit(std::size_t rows) {
  const auto later = TAKE(first_failing(rows, SIZE_MAX));
  const auto earlier = TAKE(first_failing(later.number, later.number));
  if (skipped_.contains(earlier.number) || (earlier.source == later.source && earlier.key == later.key))
    return later.number;
  const auto later_works = TAKE(has_good_partner(later, earlier, rows));
  const auto earlier_works = TAKE(has_good_partner(earlier, later, rows));
  if (later_works == earlier_works) return later.number;
  const Suspect &good = later_works ? later : earlier, &bad = later_works ? earlier : later;

  // One pass beside the good row finds all others that fail with it, however many they are.
  constexpr std::size_t searches_before_pass = 3;
  if (++bisections_ <= searches_before_pass) return bad.number;
  Copy partner{good.number, good.source, ""};
  TRY(good_rows([&](std::size_t, const Row& row) -> Status {
    if (number_ == good.number) pack_row(partner.packed, row);
    return Ok{};
  }));
  BadRows beside({window_.rows,
                  [&](const Rows& some) {
                    return window_.run([&](const Take& take) -> Status {
                      TRY(take(partner.source, partner.row()));
                      return some(take);
                    });
                  },
                  window_.reject, window_.results});
  // Rows of the partner's own kind stay out of it, and the caller rejects the culprit.
  std::vector<std::size_t> left_out;
  TRY(good_rows([&](std::size_t source, const Row& row) -> Status {
    if (number_ == bad.number || (source == good.source && (source != bad.source || row.key == good.key)))
      left_out.push_back(number_);
    return Ok{};
  }));
  beside.skipped_ = skipped_;
  beside.skipped_.insert(left_out.begin(), left_out.end());
  TRY(beside.find_single_rows());
  for (const std::size_t number : left_out) beside.skipped_.erase(number);
  skipped_ = std::move(beside.skipped_);
  return bad.number;
}

// Other rows fail only together, as in a sum or a join. Finding the first takes forty or more runs over the whole
// window, so a key that is found again and again loses its remaining rows too.
Status BadRows::find_first_of_several(const Error& failure) {
  constexpr std::size_t blames_max = 3;
  TRY(good_rows([](std::size_t, const Row&) -> Status { return Ok{}; }));
  const auto culprit = TAKE(choose_culprit(number_));
  if (skipped_.contains(culprit)) return failure;  // it fails at random
  const std::string* lost_key = nullptr;
  return good_rows([&](std::size_t source, const Row& row) -> Status {
    if (number_ != culprit && (lost_key == nullptr || row.key != *lost_key)) return Ok{};
    if (const auto blamed = blames_.try_emplace(std::string(row.key)).first;
        ++blamed->second >= blames_max && !row.key.empty())
      lost_key = &blamed->first;
    skipped_.insert(number_);
    window_.reject(source, row, failure.what);
    return Ok{};
  });
}

}  // namespace edgelog::streams
