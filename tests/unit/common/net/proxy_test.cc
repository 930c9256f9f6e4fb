#include "common/net/proxy.h"

#include <gtest/gtest.h>

namespace edgelog::io {
namespace {

TEST(ProxyTest, ReadsTheSpellingsThatPeopleUse) {
  for (const char* url : {"http://proxy:3128", "HTTP://proxy:3128/", "proxy:3128", "https://proxy:3128"})
    EXPECT_EQ(Proxy::parse(url)->address, (Address{"proxy", 3128})) << url;
  EXPECT_EQ(Proxy::parse("http://[::1]")->address, (Address{"::1", 8080}));
  EXPECT_EQ(Proxy::parse("http://[::1]:1")->address, (Address{"::1", 1}));
  EXPECT_EQ(Proxy::parse("http://a%5Cb:p@+%2F@proxy:1")->login, "a\\b:p@+/");
  for (const char* url : {"", "http://", "socks5://proxy:1", "proxy:0", "proxy:x", "proxy:65536", "a b", "a/b.pac"})
    EXPECT_FALSE(Proxy::parse(url)) << url;
}

TEST(ProxyTest, ExceptionsAreWholeHostsOrDomains) {
  const Proxy proxy{{"proxy", 1}, "", ",Example.com, .lan,10.0.0.1"};
  for (const char* host : {"example.com", "log.EXAMPLE.com", "a.lan", "10.0.0.1"}) EXPECT_FALSE(proxy.serves(host));
  for (const char* host : {"myexample.com", "plan", "110.0.0.1"}) EXPECT_TRUE(proxy.serves(host));
  EXPECT_FALSE((Proxy{{"proxy", 1}, "", "*"}.serves("log")));
  EXPECT_FALSE(Proxy{}.serves("log"));
}

TEST(ProxyTest, ExceptionsMayBeNetworks) {
  const Proxy proxy{{"proxy", 1}, "", "172.16.0.0/12,fd00::/8,10.0.0.0/33,11.0.0.0/"};
  for (const char* host : {"172.16.0.1", "172.31.255.255", "fd12::1"}) EXPECT_FALSE(proxy.serves(host)) << host;
  for (const char* host : {"172.32.0.1", "fe80::1", "10.0.0.0", "11.0.0.0", "log"})
    EXPECT_TRUE(proxy.serves(host)) << host;
}

}  // namespace
}  // namespace edgelog::io
