#include "common/net/resolver.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <utility>

namespace edgelog::io {

struct Resolver::State {
  explicit State(Loop& loop) : resolver(loop.context()) {}
  boost::asio::ip::tcp::resolver resolver;
};

Resolver::Resolver(Loop& loop) : state_(std::make_shared<State>(loop)) {}

void Resolver::resolve(const std::string& host, std::function<void(std::vector<std::string>)> done) {
  boost::system::error_code not_numeric;
  boost::asio::ip::make_address(host, not_numeric);
  if (!not_numeric) return done({host});
  state_->resolver.async_resolve(
      host, "",
      [alive = std::weak_ptr(state_), done = std::move(done)](
          const boost::system::error_code&, const boost::asio::ip::tcp::resolver::results_type& found) {
        if (alive.expired()) return;
        std::vector<std::string> addresses;
        for (const auto& each : found) addresses.push_back(each.endpoint().address().to_string());
        done(std::move(addresses));
      });
}

}  // namespace edgelog::io
