# Part of ./run: builds the Debian packages.

package() {
  [[ " $* " != *" --portable "* ]] || { package_portable "$@"; return; }
  local here debian arch native preset=package bin="" out
  here=$(. /etc/os-release; [ "${ID:-}" != debian ] || echo "${VERSION_ID:-}")
  native=$(dpkg --print-architecture 2>/dev/null || true)
  debian=${here:-13} arch=$native
  while [ $# != 0 ]; do
    case "$1 ${2:-}" in
      "--debian 12" | "--debian 13") debian=$2 ;;
      "--arch arm64" | "--arch $native") arch=$2 ;;
      "--preset package" | "--preset release") preset=$2 ;;
      "--bin "?*) bin=$2; [ -x "$bin/edgelog-agent" ] || refuse "no programs in $bin" ;;
      *) refuse "unknown arguments: $*" ;;
    esac
    shift 2
  done
  out="build/packages/debian$debian-$arch"
  if [ "$debian $arch" = "12 arm64" ] && [ "$arch" != "$native" ]; then  # Debian 12's cross compiler is too old.
    [ -z "$bin" ] || refuse "--bin is for this machine's Debian and architecture"
    package_portable --portable --arch arm64 >&2
    need deb
    DEBIAN_RELEASE=12 stage "packaging" awaited debian/build.sh build/packages/portable/edgelog-agent-*-arm64.tar.gz arm64 "$out"
    echo "$out"
    return
  elif [ "$debian $arch" != "$here $native" ] && [ -z "${EDGELOG_CHROOT:-}" ]; then
    [ -z "$bin" ] || refuse "--bin is for this machine's Debian and architecture"
    need chroot
    EDGELOG_JOBS=$jobs awaited debian/chroot.sh "$debian" "$arch" ./run package --arch "$arch" --preset "$preset"
    return
  elif [ "$arch" != "$native" ]; then
    dpkg --add-architecture "$arch"
    need cross deb
    mkdir -p "build/$preset"
    stage "configuring $preset for $arch" run_cmake "$preset" --toolchain cmake/arm64.cmake -DEDGELOG_TESTS=OFF
    stage "building the agent for $arch" compile "$preset" edgelog-agent
  else
    need base deb
    [ -n "$bin" ] || build "$preset" programs
    [ "$bin$preset" != package ] || tools/image.sh collect build/package/bin "$out/image"  # for ./run release
  fi
  stage "packaging" awaited debian/build.sh "${bin:-build/$preset/bin}" "$arch" "$out"
  echo "$out"
}
