#include "ops/kafka/taken_back.h"

#include <mutex>

#include "common/uplink/imported.h"

namespace edgelog::ops {
namespace {

bool may_include_import(std::pair<std::int64_t, std::int64_t> producers) {
  constexpr std::int64_t first_import = std::int64_t{1} << 61;
  static_assert(uplink::is_import_producer_id(ProducerId{first_import}) &&
                !uplink::is_import_producer_id(ProducerId{first_import - 1}));
  return producers.second >= first_import &&
         uplink::is_import_producer_id(ProducerId{std::max(producers.first, first_import)});
}

}  // namespace

struct TakenBack::List {
  explicit List(ClusterOptions its_login) : login(std::move(its_login)) {}

  Status read_once() {
    const std::lock_guard lock(mutex);
    if (is_read) return Ok{};
    auto read = read_undone(login);
    TRY(read);
    imports = std::move(*read);
    is_read = true;
    return Ok{};
  }

  const ClusterOptions login;
  std::mutex mutex;  // allow: mutex, because the threads of an ad hoc query share the list
  bool is_read = false;
  std::set<ProducerId> imports = {};  // Nothing changes it once it is read.
};

TakenBack::TakenBack(const ClusterOptions& login) : list_(std::make_shared<List>(login)) {}

Result<bool> TakenBack::may_have(std::string_view, const RecordBounds& bounds) const {
  if (!list_ || !may_include_import(bounds.producers)) return false;
  TRY(list_->read_once());
  const auto next = list_->imports.lower_bound(ProducerId{bounds.producers.first});
  return next != list_->imports.end() && next->value() <= bounds.producers.second;
}

bool TakenBack::has(std::string_view, const RecordPlace& place) const {
  return list_->imports.contains(place.producer);
}

}  // namespace edgelog::ops
