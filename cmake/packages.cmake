# Every package we use, as Debian 12 and 13 name it. One place for each difference between the two.
# CMake would search beside each folder of the PATH, and mix conda's fmt or spdlog with Debian's libraries.
set(CMAKE_FIND_USE_SYSTEM_ENVIRONMENT_PATH OFF)
# An earlier configuration may have cached another Paho.
unset(PAHO_CPP_LIBRARY CACHE)
unset(PAHO_C_LIBRARY CACHE)
find_package(Threads REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(ZLIB REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(LZ4 REQUIRED IMPORTED_TARGET liblz4)
pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
pkg_check_modules(UTF8PROC REQUIRED IMPORTED_TARGET libutf8proc)
if(EDGELOG_AGENT_ONLY)  # cmake/portable.cmake sets it. The other programs keep their targets, but cannot be built.
  foreach(name ISAL RDKAFKA CURL PQ MARIADB)
    add_library(PkgConfig::${name} INTERFACE IMPORTED)
  endforeach()
else()
  pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)  # Debian has none for ARMv7; the agent can use a table.
  pkg_check_modules(RDKAFKA REQUIRED IMPORTED_TARGET rdkafka)
  pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)
  pkg_check_modules(PQ REQUIRED IMPORTED_TARGET libpq)
  pkg_check_modules(MARIADB REQUIRED IMPORTED_TARGET libmariadb)
  # Only its headers: connect/adapters/mysql/library.h says why the library is loaded on demand.
  set_property(TARGET PkgConfig::MARIADB PROPERTY INTERFACE_LINK_LIBRARIES ${CMAKE_DL_LIBS})
  find_library(RE2_LIBRARY re2 REQUIRED NO_CACHE)  # On Debian 13, pkg-config takes half a minute to follow it through Abseil.
endif()
find_library(SNAPPY_LIBRARY snappy REQUIRED NO_CACHE)
find_library(DEFLATE_LIBRARY deflate REQUIRED NO_CACHE)
find_library(CCTZ_LIBRARY cctz REQUIRED NO_CACHE)  # time zones; unlike std::chrono, it obeys TZDIR
find_library(PAHO_CPP_LIBRARY paho-mqttpp3 REQUIRED NO_CACHE)
find_library(PAHO_C_LIBRARY paho-mqtt3as REQUIRED NO_CACHE)
find_package(simdjson REQUIRED)
find_package(nlohmann_json REQUIRED)
pkg_check_modules(TOML REQUIRED IMPORTED_TARGET tomlplusplus)
find_path(CLI11_INCLUDE CLI/CLI.hpp REQUIRED)
pkg_check_modules(HTTPLIB REQUIRED IMPORTED_TARGET cpp-httplib)

# ./run may have unpacked these two instead of installing them, so their own CMake files are of no use.
find_path(BOOST_INCLUDE boost/asio/any_completion_handler.hpp NO_CACHE)  # new in 1.81
if(NOT BOOST_INCLUDE)
  message(FATAL_ERROR "The headers of Boost 1.81 or later are missing; ./run build installs them.")
endif()
add_library(Boost::headers INTERFACE IMPORTED)
target_include_directories(Boost::headers INTERFACE ${BOOST_INCLUDE})
find_path(PROMETHEUS_INCLUDE prometheus/text_serializer.h REQUIRED NO_CACHE)
find_library(PROMETHEUS_LIBRARY NAMES prometheus-cpp-core libprometheus-cpp-core.so.1.0 REQUIRED NO_CACHE)
add_library(prometheus-cpp::core INTERFACE IMPORTED)
target_include_directories(prometheus-cpp::core INTERFACE ${PROMETHEUS_INCLUDE})
target_link_libraries(prometheus-cpp::core INTERFACE ${PROMETHEUS_LIBRARY})

# The option alone decides whether there are tests. The libraries that happen to be installed never do.
if(EDGELOG_TESTS AND NOT EDGELOG_FUZZ)
  find_package(GTest CONFIG QUIET)
  find_package(benchmark QUIET)
  find_library(RAPIDCHECK_LIBRARY rapidcheck NO_CACHE)
  if(NOT TARGET GTest::gmock OR NOT benchmark_FOUND OR NOT RAPIDCHECK_LIBRARY)
    message(FATAL_ERROR "The tests need libgtest-dev, libgmock-dev, libbenchmark-dev and librapidcheck-dev. "
      "./run test installs them; -DEDGELOG_TESTS=OFF builds the programs without them.")
  endif()
endif()
unset(CMAKE_FIND_USE_SYSTEM_ENVIRONMENT_PATH)
