#pragma once
// Holds clients to their quotas as Kafka does (KIP-219): a response names the time for which its client must wait, and
// the connection is not read for that long. Each broker counts by itself. Shard thread only.
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "cloud-broker/access/quotas.h"
#include "cloud-broker/server/context.h"
#include "cloud-broker/server/metrics.h"
#include "common/base/log.h"
#include "common/base/token_bucket.h"

namespace edgelog::broker {

// Stops or resumes the reading of a connection.
using PauseReading = std::function<void(ConnectionId, bool paused)>;

class Throttles {
 public:
  // Clients give up on a request after 30 s, and a paused connection does not show that its peer has left.
  static constexpr Duration pause_max = seconds(20);

  struct Account {
    access::Traffic traffic{};
    access::Quotas::Match quota;
  };

  // `at` is the time of the shard's present call.
  Throttles(const At& at, BrokerMetrics& metrics, PauseReading pause)
      : at_(at), metrics_(metrics), pause_(std::move(pause)) {}

  // How long it takes until the account has paid for its bytes so far.
  Duration debt(const Account& account) { return bucket_of(account).debt(at_.now); }
  // Whether a fetch gets no records at all now. A connection that has waited as it was told is served although others
  // have spent the account's rate meanwhile; otherwise the quickest of them would keep all of it.
  bool turns_away(const Account& account, ConnectionId connection);
  // The most that one fetch may return, unless its first batch is larger.
  std::size_t fetch_bytes_max(const Account& account);
  // Counts the bytes, and pauses the connection if the account is in debt then. Returns the response's throttle time.
  wire::Millis charge(const Account& account, ConnectionId connection, std::size_t bytes);
  // Forgives all debts, since they were run up under other rates.
  void quotas_changed();

  void tick();
  Instant deadline() const { return resumptions_.empty() ? never : resumptions_.begin()->first; }

 private:
  TokenBucket& bucket_of(const Account& account);
  void pause(ConnectionId connection, Duration time);

  const At& at_;
  BrokerMetrics& metrics_;
  const PauseReading pause_;
  std::map<std::pair<access::Traffic, access::QuotaEntity>, TokenBucket> buckets_;
  Instant sweep_at_{};
  std::map<ConnectionId, Instant> paused_;
  std::set<std::pair<Instant, ConnectionId>> resumptions_;
  log::RateLimit lines_{1, seconds(60)};
};

}  // namespace edgelog::broker
