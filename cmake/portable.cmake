# Builds the agent of an archive against Debian's multiarch libraries: ./run package --portable.
# EDGELOG_TRIPLET is x86_64-linux-gnu, aarch64-linux-gnu or arm-linux-gnueabihf.
list(APPEND CMAKE_TRY_COMPILE_PLATFORM_VARIABLES EDGELOG_TRIPLET)
set(CMAKE_SYSTEM_NAME Linux)
string(REGEX REPLACE "-.*" "" CMAKE_SYSTEM_PROCESSOR ${EDGELOG_TRIPLET})
set(CMAKE_C_COMPILER ${EDGELOG_TRIPLET}-gcc)
set(CMAKE_CXX_COMPILER ${EDGELOG_TRIPLET}-g++)
set(PKG_CONFIG_EXECUTABLE ${EDGELOG_TRIPLET}-pkg-config CACHE FILEPATH "")
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL CMAKE_HOST_SYSTEM_PROCESSOR)
  set(CMAKE_CROSSCOMPILING_EMULATOR qemu-${CMAKE_SYSTEM_PROCESSOR})
endif()

# The optimisation of the preset release, with the hardening of the preset package. Without LTO, a change to one folder
# leaves the code of the others as it was, which keeps the difference between two versions small.
set(CMAKE_BUILD_TYPE Release CACHE STRING "")
set(CMAKE_CXX_FLAGS_RELEASE "-O1 -fstack-protector-strong -D_FORTIFY_SOURCE=2 -ffunction-sections -fdata-sections -Wno-psabi"
  CACHE STRING "")
set(EDGELOG_HOT_FLAGS -O2 CACHE STRING "")
set(CMAKE_EXE_LINKER_FLAGS "-Wl,-z,relro,-z,now,--gc-sections,--as-needed" CACHE STRING "")
set(EDGELOG_AGENT_ONLY ON CACHE BOOL "")
