#include "common/http/dispatcher.h"

#include <fmt/core.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace edgelog::http {
namespace {

// Each search for silent clients visits all, so deadlines that are close together share one.
constexpr std::chrono::milliseconds expiry_step{100};
// Clients that are about to be refused must not keep the next ones waiting for long.
constexpr Duration surplus_timeout = seconds(20);

bool watch(int epoll, int operation, int descriptor, std::uint32_t events, void* subject) {
  epoll_event wanted{events, {.ptr = subject}};
  return ::epoll_ctl(epoll, operation, descriptor, &wanted) == 0;
}

}  // namespace

Status Dispatcher::start(std::size_t connections_max) {
  const std::lock_guard lock(mutex_);
  connections_max_ = connections_max;
  ending_ = false;
  epoll_ = ::epoll_create1(EPOLL_CLOEXEC);
  timer_ = ::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
  stop_ = ::eventfd(0, EFD_CLOEXEC);
  if (watch(epoll_, EPOLL_CTL_ADD, timer_, EPOLLIN | EPOLLET, &timer_) &&
      watch(epoll_, EPOLL_CTL_ADD, stop_, EPOLLIN, &stop_))
    return Ok{};
  return Error{Code::io,
               fmt::format("create an epoll instance: {}; check the limit on open files", std::strerror(errno))};
}

void Dispatcher::add(int socket, io::TlsSession tls, Duration first_timeout) {
  std::list<Client> added;
  Client& client = added.emplace_back(socket, std::move(tls));
  client.place_ = added.begin();
  std::unique_lock lock(mutex_);
  room_.wait(lock, [this] { return ending_ || clients_.size() < connections_max_ + surplus_max; });
  if (ending_) return;
  clients_.splice(clients_.end(), added);
  client.surplus = admitted_ == connections_max_;
  admitted_ += client.surplus ? 0 : 1;
  const Duration timeout = client.surplus ? std::min(first_timeout, surplus_timeout) : first_timeout;
  await_input(client, std::chrono::steady_clock::now() + std::chrono::nanoseconds(timeout.value()), EPOLL_CTL_ADD);
  keep_a_thread_free();
}

void Dispatcher::finish() {
  std::unique_lock lock(mutex_);
  ending_ = true;
  room_.notify_all();
  if (stop_ >= 0) ::eventfd_write(stop_, 1);  // it stays readable, so it wakes every thread
  std::vector<std::thread> threads = std::exchange(threads_, {});
  lock.unlock();
  for (std::thread& thread : threads) thread.join();
  lock.lock();
  clients_.clear();
  admitted_ = free_threads_ = 0;
  timer_at_ = Time::max();
  for (int* descriptor : {&epoll_, &timer_, &stop_})
    if (*descriptor >= 0) ::close(std::exchange(*descriptor, -1));
}

// All free threads wait in epoll, which gives each event to one of them. A client is watched for one event at a time,
// so the thread that gets it owns the client until it waits again.
void Dispatcher::work() {
  for (;;) {
    epoll_event event{};
    if (::epoll_wait(epoll_, &event, 1, -1) != 1) continue;
    if (event.data.ptr == &stop_) return;
    if (event.data.ptr != &timer_) {
      attend(*static_cast<Client*>(event.data.ptr));
      continue;
    }
    const std::lock_guard lock(mutex_);
    expire_silent_clients();
  }
}

void Dispatcher::attend(Client& client) {
  std::list<Client> closed;  // destroyed without the lock
  std::unique_lock lock(mutex_);
  client.deadline_.reset();
  if (client.surplus && admitted_ < connections_max_) {
    client.surplus = false;
    ++admitted_;
  }
  --free_threads_;
  keep_a_thread_free();
  lock.unlock();
  const std::optional<Time> deadline = serve_(client);
  lock.lock();
  ++free_threads_;
  if (deadline) return await_input(client, *deadline, EPOLL_CTL_MOD);
  ::epoll_ctl(epoll_, EPOLL_CTL_DEL, client.connection.socket(), nullptr);  // a child process may hold a copy
  admitted_ -= client.surplus ? 0 : 1;
  closed.splice(closed.end(), clients_, client.place_);
  room_.notify_one();
}

void Dispatcher::await_input(Client& client, Time deadline, int operation) {
  if (!watch(epoll_, operation, client.connection.socket(), EPOLLIN | EPOLLONESHOT, &client)) {
    admitted_ -= client.surplus ? 0 : 1;  // the kernel is out of memory
    clients_.erase(client.place_);
    return;
  }
  client.deadline_ = deadline;
  if (deadline < timer_at_) set_timer(deadline);
}

void Dispatcher::keep_a_thread_free() {
  if (free_threads_ > 0 || threads_.size() == threads_max_ || ending_) return;
  threads_.emplace_back([this] { work(); });
  ++free_threads_;
}

void Dispatcher::set_timer(Time at) {
  const auto left = std::max<std::chrono::nanoseconds>(at - std::chrono::steady_clock::now(), expiry_step).count();
  const itimerspec once{{}, {left / 1'000'000'000, static_cast<std::int32_t>(left % 1'000'000'000)}};
  ::timerfd_settime(timer_, 0, &once, nullptr);
  timer_at_ = at;
}

// Another thread may just have received a client's event, so nothing is closed here. Ending its input wakes a thread.
void Dispatcher::expire_silent_clients() {
  const Time now = std::chrono::steady_clock::now();
  Time next = Time::max();
  for (Client& client : clients_) {
    if (!client.deadline_) continue;
    if (*client.deadline_ > now)
      next = std::min(next, *client.deadline_);
    else if (client.connection.end_input_if_silent())
      client.expired = true;
  }
  timer_at_ = Time::max();
  if (next != Time::max()) set_timer(next);
}

}  // namespace edgelog::http
