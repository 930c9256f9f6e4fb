#include "cloud-broker/tier/drivers/cache.h"

#include <fmt/format.h>

#include <utility>

#include "cloud-broker/tier/keys.h"

namespace edgelog::broker::tier {

namespace {

constexpr std::size_t loads_max = 32, loads_ahead_max = 16;
constexpr std::uint64_t item_bytes_min = 1 << 10;  // what keeping it costs
constexpr Duration protection = seconds(3);        // a consumer that still reads comes back sooner

template <class Content, class T>
Result<Content> as_content(Result<T> decoded) {
  if (!decoded) return std::move(decoded).error();
  return Content(std::move(*decoded));
}

}  // namespace

Cache::Found<Manifest> Cache::manifest(const PartitionId& partition, const std::string& key, Need need) {
  const auto decode = [key](Bytes stored) { return as_content<Content>(decode_manifest(stored, key)); };
  return find<Manifest>({partition, {key, 0}, std::nullopt, 0, decode}, need);
}

Cache::Found<Footer> Cache::footer(const PartitionId& partition, const Entry& object, Need need) {
  const auto decode = [object](Bytes stored) { return as_content<Content>(decode_footer(object, stored)); };
  const ByteRange range = footer_range(object);
  return find<Footer>({partition, {object.key, range.at}, range, range.size, decode}, need);
}

Cache::Found<Buffer> Cache::block(const PartitionId& partition, const std::string& key, const Block& block, Need need) {
  const auto decode = [key, block](Bytes stored) { return as_content<Content>(decode_block(key, block, stored)); };
  return find<Buffer>({partition, {key, block.position}, block.range(), block.bytes, decode, true}, need);
}

template <class T>
Cache::Found<T> Cache::find(const Request& request, Need need) {
  Item* const item = want(request, need);
  if (item == nullptr) return {};
  if (item->content) {
    order_.splice(order_.end(), order_, item->age);
    if (need == Need::now || !std::is_same_v<T, Buffer>) unprotect(*item);
    return {{item->content, &std::get<T>(*item->content)}, {}, item->read_ahead};
  }
  if (environment_.now - item->wanted_since < environment_.settings.read_timeout) return {};
  return {nullptr,
          item->failure.empty() ? fmt::format("{} does not answer", environment_.bucket.name()) : item->failure};
}

Cache::Item* Cache::want(const Request& request, Need need) {
  auto found = items_.find(request.key);
  if (found == items_.end()) {
    if (need == Need::ahead && !may_load(request, need)) return nullptr;
    found = items_.try_emplace(request.key).first;
    found->second.wanted_since = environment_.now;
    found->second.read_ahead = need == Need::ahead;
  }
  Item& item = found->second;
  item.wanted_last = environment_.now;
  if (item.content || item.loading || item.retry_at > environment_.now) return &item;
  if (may_load(request, need)) {
    load(request, item);
  } else if (loading_ < loads_max) {
    if (item.failures == 0) item.wanted_since = environment_.now;  // It waits for other readers, not for the bucket.
    if (need == Need::now) ahead_paused_until_ = environment_.now + protection;
  }
  return &item;
}

// A large block waits for room, which reading ahead must not take. Once it is here, it may have evicted the manifest
// and the footer that lead to it, so these never wait.
bool Cache::may_load(const Request& request, Need need) const {
  const std::uint64_t quarter = environment_.settings.cache_bytes / 4;
  const std::uint64_t wanted = protected_bytes_ + request.bytes;
  if (need == Need::ahead)
    return loading_ < loads_ahead_max && wanted <= 2 * quarter && ahead_paused_until_ <= environment_.now;
  return loading_ < loads_max && (!request.is_block || wanted <= 3 * quarter || protected_bytes_ == 0);
}

void Cache::load(const Request& request, Item& item) {
  ++loading_;
  item.loading = true;
  item.bytes = std::max(request.bytes, item_bytes_min);
  item.protected_until = never;
  bytes_ += item.bytes;
  protected_bytes_ += item.bytes;
  evict();
  const bool tries_spare = !request.range && item.failures % 2 == 1;  // Only manifests and pages are read whole.
  const std::string key = tries_spare ? spare_key(request.key.first) : request.key.first;
  environment_.bucket.get(key, request.range, [this, request](Result<Buffer> got) {
    if (!got) return arrived(request, std::move(got).error(), 0);
    const std::uint64_t bytes = std::max<std::uint64_t>(request.bytes, got->size());
    const auto content = std::make_shared<Result<Content>>(Content(std::move(*got)));
    environment_.bucket.compute([decode = request.decode, content] { *content = decode(std::get<Buffer>(**content)); },
                                [this, request, content, bytes] { arrived(request, std::move(*content), bytes); });
  });
}

void Cache::arrived(const Request& request, Result<Content> content, std::uint64_t bytes) {
  --loading_;
  Item& item = items_.at(request.key);
  item.loading = false;
  unprotect(item);
  bytes_ -= std::exchange(item.bytes, 0);
  if (!content) {
    item.failure = std::move(content).error().what;
    item.retry_at = environment_.retry_time(std::min(++item.failures, 4));  // a consumer waits
    return;
  }
  item.content = std::make_shared<const Content>(std::move(*content));
  item.bytes = std::max(bytes, item_bytes_min);
  item.age = order_.insert(order_.end(), request.key);
  item.protected_until = environment_.now + protection;
  bytes_ += item.bytes;
  protected_bytes_ += item.bytes;
  evict();
  loaded_(request.partition);
}

void Cache::unprotect(Item& item) {
  if (std::exchange(item.protected_until, std::nullopt)) protected_bytes_ -= item.bytes;
}

// The newest stay whatever their size: a manifest, a page and a footer may be the way to a block that is larger than
// the cache.
void Cache::evict() {
  constexpr std::size_t newest_kept = 3;
  std::size_t left = order_.size();
  for (auto key = order_.begin(); left > newest_kept && bytes_ > environment_.settings.cache_bytes; --left) {
    const auto item = items_.find(*key);
    if (item->second.protected_until) {
      ++key;
      continue;
    }
    bytes_ -= item->second.bytes;
    items_.erase(item);
    key = order_.erase(key);
  }
}

void Cache::tick() {
  for (auto& [key, item] : items_)
    if (item.protected_until.value_or(never) <= environment_.now) unprotect(item);
  std::erase_if(items_, [this](const auto& each) {
    const Item& item = each.second;
    return !item.content && !item.loading && environment_.now - item.wanted_last > environment_.settings.read_timeout;
  });
  evict();
  environment_.metrics.cache_bytes.set(static_cast<std::int64_t>(bytes_));
}

}  // namespace edgelog::broker::tier
