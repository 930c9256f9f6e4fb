#include "ops/adapters/cursor_keys.h"

#include <fmt/core.h>

#include "common/base/log.h"
#include "common/sasl/scram.h"
#include "common/text/strings.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/table_writer.h"
#include "ops/model/object.h"
#include "ops/model/watched.h"

namespace edgelog::ops {
namespace {

constexpr std::string_view cursor_key_prefix = "cursor-key/";
constexpr std::size_t cursor_key_bytes = 32, cursor_keys_max = 16;

}  // namespace

// It belongs to the thread of CursorKeys.
class CursorKeys::Stored {
 public:
  explicit Stored(const ClusterOptions& options) : cluster_(options) {}

  // Returns the keys in the order of the log. If there are none, it first tries to store `own`.
  Result<std::vector<std::string>> read_or_offer(const std::string& own) {
    TRY(read());
    if (!keys_.empty() || !cluster_.topic(alerts_topic) || io::boottime_now() < offer_at_) return keys_;
    offer(own);
    TRY(read());
    return keys_;
  }

 private:
  Status read() {
    TRY(cluster_.refresh(alerts_topic));
    Status status = follower_.read_on([this](const EventView& record) {
      if (record.key().starts_with(cursor_key_prefix)) note(record);
      return true;
    });
    if (!status && status.error().code == Code::corrupt) keys_.clear();
    return status;
  }

  void note(const EventView& record) {
    auto key = text::from_hex(Object::parse(json_, record.value()).text("key"));
    if (key && key->size() == cursor_key_bytes && keys_.size() < cursor_keys_max) keys_.push_back(std::move(*key));
  }

  // Each offer has a record key of its own, or compaction would let a later one replace the first.
  void offer(const std::string& key) {
    TableWriter writer(cluster_, alerts_topic);
    writer.put(std::string(cursor_key_prefix) + text::hex(sasl::random_bytes(8)),
               fmt::format(R"({{"v":1,"key":"{}"}})", text::hex(key)));
    const Status written = writer.flush();
    if (written) return;
    offer_at_ = io::boottime_now() + (written.error().code == Code::timeout ? seconds(10) : seconds(600));
    LOG(warning, "cannot store the key of viewers' cursors, so they end with this process: {}; retrying",
        written.error().what);
  }

  Cluster cluster_;
  Follower follower_{cluster_, alerts_topic};
  json::Reader json_;
  std::vector<std::string> keys_;
  Instant offer_at_{};
};

CursorKeys::CursorKeys() : keys_{sasl::random_bytes(cursor_key_bytes)} {}

CursorKeys::~CursorKeys() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void CursorKeys::share_through(ClusterOptions options) {
  thread_ = std::thread([this, options = std::move(options)] { run(options); });
}

Status CursorKeys::await_read() const {
  std::unique_lock lock(mutex_);
  if (changed_.wait_for(lock, std::chrono::seconds(3), [this] { return has_read_; })) return Ok{};
  return Error{Code::timeout, "The console is reading the log for the first time."};
}

std::vector<std::string> CursorKeys::all() const {
  const std::lock_guard lock(mutex_);
  return keys_;
}

// Former keys stay, so that their cursors still open, and so that a log which has lost its key gets the same again.
void CursorKeys::adopt(const std::vector<std::string>& stored) {
  std::erase_if(keys_, [&](const std::string& key) { return std::ranges::count(stored, key) > 0; });
  keys_.insert(keys_.begin(), stored.begin(), stored.end());
  keys_.resize(std::min(keys_.size(), cursor_keys_max));
  has_read_ = true;
  changed_.notify_all();
}

void CursorKeys::run(const ClusterOptions& options) {
  Stored stored(options);
  for (;;) {
    const auto found = stored.read_or_offer(all().front());
    std::unique_lock lock(mutex_);
    if (found) adopt(*found);
    if (changed_.wait_for(lock, std::chrono::seconds(1), [this] { return stopping_; })) return;
  }
}

}  // namespace edgelog::ops
