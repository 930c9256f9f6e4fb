#pragma once
// Holds a server's connections, and lends a thread to each only while it has something to read. Connections that wait
// cost a descriptor and a few hundred bytes. Thread-safe.
#include <chrono>
#include <condition_variable>
#include <functional>
#include <list>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "common/base/result.h"
#include "common/http/connection.h"

namespace edgelog::http {

class Dispatcher {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // Connections beyond the limit are accepted only to be told so. Beyond these too, the kernel's backlog holds them.
  static constexpr std::size_t surplus_max = 128;

  struct Client {
    Client(int socket, io::TlsSession tls) : connection(socket, std::move(tls)) {}

    Connection connection;
    bool surplus = false;             // it is beyond the limit
    bool expired = false;             // it was silent until its deadline; its input ends here
    std::optional<Time> request_due;  // set while a request has arrived in part
   private:
    friend Dispatcher;
    std::optional<Time> deadline_;  // while it waits
    std::list<Client>::iterator place_;
  };
  // Serves what has arrived. Returns until when the client may be silent, or nothing to close the connection.
  using Serve = std::function<std::optional<Time>(Client&)>;

  // Threads start when they are first needed.
  Dispatcher(std::size_t threads_max, Serve serve) : threads_max_(threads_max), serve_(std::move(serve)) {}
  ~Dispatcher() { finish(); }
  Dispatcher(const Dispatcher&) = delete;
  Dispatcher& operator=(const Dispatcher&) = delete;

  Status start(std::size_t connections_max);
  // Takes the socket. Waits while there is no room even for a surplus connection.
  void add(int socket, io::TlsSession tls, Duration first_timeout);
  // Lets the running calls of `serve` return, ends the threads, and closes all connections.
  void finish();

 private:
  void work();
  void attend(Client& client);
  // These four need the lock.
  void await_input(Client& client, Time deadline, int operation);
  void keep_a_thread_free();
  void set_timer(Time at);
  void expire_silent_clients();

  const std::size_t threads_max_;
  const Serve serve_;
  int epoll_ = -1, timer_ = -1, stop_ = -1;

  std::mutex mutex_;
  std::condition_variable room_;
  std::list<Client> clients_;
  std::vector<std::thread> threads_;
  std::size_t connections_max_ = 0, admitted_ = 0, free_threads_ = 0;
  Time timer_at_ = Time::max();
  bool ending_ = false;
};

}  // namespace edgelog::http
