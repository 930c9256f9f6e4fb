#pragma once
// The admin port of a process: GET /healthz, /readyz, /metrics and what the program adds. Metrics, readiness and
// handlers are called on the server's threads: give them atomics, a Readiness, a Shared.
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "common/base/metrics.h"
#include "common/http/server.h"

namespace edgelog::http {

// Why a process is not ready, by subject: {"disk": "No space left on /data"}. Empty means ready. Any thread.
class Readiness {
 public:
  void set(const std::string& subject, std::string reason);
  void clear(const std::string& subject);
  void report(const std::string& subject, const std::string& problem);  // sets it, or clears it if it is empty
  // Replaces what is said of a subject without making the process unready: what is off, but works.
  void note(const std::string& subject, std::vector<std::string> notes);
  std::vector<std::pair<std::string, std::string>> reasons() const;
  std::map<std::string, std::vector<std::string>> notes() const;

 private:
  mutable std::mutex mutex_;
  std::map<std::string, std::string> reasons_;
  std::map<std::string, std::vector<std::string>> notes_;
};

// A value that the owner's thread replaces and HTTP threads copy, such as a page of status.
template <class T>
class Shared {
 public:
  void store(T value) {
    const std::lock_guard lock(mutex_);
    value_ = std::move(value);
  }
  T load() const {
    const std::lock_guard lock(mutex_);
    return value_;
  }

 private:
  mutable std::mutex mutex_;
  T value_{};
};

class Admin : public Server {
 public:
  // `metrics` and `readiness` outlive this object; the list does not change while it serves.
  Admin(const MetricList& metrics, const Readiness& readiness, ServerOptions options = {.purpose = "admin HTTP"});
};

// Adds /healthz and /readyz. `readiness` outlives the server.
void serve_health(Server& server, const Readiness& readiness);

inline constexpr const char* prometheus_content_type = "text/plain; version=0.0.4; charset=utf-8";

// Prometheus text exposition (version 0.0.4) of the list; rows of one name form a family.
std::string prometheus_text(const MetricList& metrics);

}  // namespace edgelog::http
