// Shows ThreadSanitizer the connections that cpp-httplib accepts, although tsan.supp hides that library's calls.
// Otherwise it would take a connection for an earlier one of librdkafka that had the same descriptor, and report our
// close as a race with that one's writes.
#include <dlfcn.h>
#include <sys/socket.h>

namespace {

// ThreadSanitizer goes by the return address, so this must not become a tail call.
template <class... Arguments>
int call_from_here(const char* name, Arguments... arguments) {
  const volatile int result = reinterpret_cast<int (*)(Arguments...)>(dlsym(RTLD_NEXT, name))(arguments...);
  return result;
}

}  // namespace

extern "C" int accept(int fd, sockaddr* addr, socklen_t* addr_len) {
  return call_from_here("accept", fd, addr, addr_len);
}

extern "C" int accept4(int fd, sockaddr* addr, socklen_t* addr_len, int flags) {
  return call_from_here("accept4", fd, addr, addr_len, flags);
}
