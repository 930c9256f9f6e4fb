#include "ops/kafka/taken_back.h"

#include <mutex>

#include "common/uplink/imported.h"
#include "ops/kafka/places.h"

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
    auto read = TAKE(read_undone(login));
    imports = std::move(read);
    is_read = true;
    return Ok{};
  }

  // Most readers read edgelog's own topics, and never need it.
  PlaceList& places() {
    std::call_once(has_places, [this] { place_list = PlaceList::of(login); });
    return *place_list;
  }

  const ClusterOptions login;
  std::once_flag has_places;
  std::shared_ptr<PlaceList> place_list;
  std::mutex mutex;  // allow: mutex, because the threads of an ad hoc query share the list
  bool is_read = false;
  std::set<ProducerId> imports = {};  // Nothing changes it once it is read.
};

TakenBack::TakenBack(const ClusterOptions& login) : list_(std::make_shared<List>(login)) {}

Result<bool> TakenBack::may_have(std::string_view topic, const RecordBounds& bounds) const {
  if (!list_) return false;
  bool has_import = false;
  if (may_include_import(bounds.producers)) {
    TRY(list_->read_once());
    const auto next = list_->imports.lower_bound(ProducerId{bounds.producers.first});
    has_import = next != list_->imports.end() && next->value() <= bounds.producers.second;
  }
  if (!may_have_erased_events(topic)) return has_import;
  const auto has_place = TAKE(list_->places().has_within(topic, bounds.partitions, bounds.offsets));
  return has_import || has_place;
}

// Only an import's record proves that may_have() has read the imports.
bool TakenBack::has(std::string_view topic, const RecordPlace& place) const {
  if (uplink::is_import_producer_id(place.producer) && list_->imports.contains(place.producer)) return true;
  return list_->places().has(topic, {place.partition.value(), place.offset, place.time_ms});
}

}  // namespace edgelog::ops
