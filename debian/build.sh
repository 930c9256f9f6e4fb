#!/bin/bash
# build.sh BIN ARCH OUT: makes the packages of the programs in BIN and puts them into OUT; ./run package calls it.
# For another architecture than this machine's it makes only the agent's. BIN may also be the agent's archive, and
# DEBIAN_RELEASE then names the Debian that the package is for. It works on a copy, so the sources stay clean.
# build.sh --time prints the time that the version contains: the last commit's, so that later sources are an upgrade.
set -euo pipefail
tree=$(dirname "$(readlink -f "$0")")/..
time=${SOURCE_DATE_EPOCH:-$(git -C "$tree" log -1 --format=%ct 2>/dev/null || date +%s)}
if [ "$1" = --time ]; then echo "$time"; exit; fi
bin=$1 arch=$2 out=$3

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
mkdir "$stage/edgelog"
only=()
[ "$arch" = "$(dpkg --print-architecture)" ] || only=(--host-arch "$arch" --build-profiles=pkg.edgelog.agent)
if [ -f "$bin" ]; then
  only=(--host-arch "$arch" --build-profiles=pkg.edgelog.agent)
  mkdir "$stage/edgelog/archive"
  tar -x -f "$bin" -C "$stage/edgelog/archive" --strip-components 1
  cp -r "$stage/edgelog/archive/bin" "$stage/edgelog"
else
  cp -rL "$bin" "$stage/edgelog/bin"
  # The C++ runtime of cmake/runtime.cmake. A cross-compiled agent has none, and uses Debian's.
  [ ! -d "$bin/../lib/edgelog" ] || install -D -m 644 -t "$stage/edgelog/lib/edgelog" "$bin"/../lib/edgelog/*
fi
cp -r "$tree"/{debian,deploy,setup,docs,examples,edge-agent/mappings,edge-agent/bacnet} "$stage/edgelog"

# The manual links to the changelog, and to the exact rules beside the code.
mkdir "$stage/edgelog/pages"
(cd "$tree" && find ./*.md cli cloud-broker connect console deploy edge-agent enrol erase examples lake streams watch -name '*.md' \
  -exec cp --parents --target-directory "$stage/edgelog/pages" {} +)

for library in libcli11-dev nlohmann-json3-dev; do
  { printf '\n==== %s ====\n\n' "$library"; cat "/usr/share/doc/$library/copyright"; } >>"$stage/edgelog/debian/copyright"
done

# `edgelog fleet upgrade` orders two builds of one number by this time.
echo "built=$time" >"$stage/edgelog/agent.release"

release=${DEBIAN_RELEASE:-$(. /etc/os-release; echo "${VERSION_ID:-0}")}
version=$(sed -n 's/^project(edgelog VERSION \([0-9.]*\).*/\1/p' "$tree/CMakeLists.txt")+$(date -ud "@$time" +%Y%m%d.%H%M%S)
cat >"$stage/edgelog/debian/changelog" <<E2
edgelog ($version+deb$release) stable; urgency=medium

  * CHANGELOG.md and docs/install/upgrade.md in /usr/share/doc/edgelog list what changed.

 -- $(sed -n 's/^Maintainer: //p' "$tree/debian/control")  $(date -uRd "@$time")
E2

(cd "$stage/edgelog" && dpkg-buildpackage --build=binary --no-sign --no-pre-clean --no-check-builddeps "${only[@]}") \
  >"$stage/log" 2>&1 || { tail -30 "$stage/log" >&2; exit 1; }
mkdir -p "$out"
rm -f "$out"/edgelog*.deb
mv "$stage"/*.deb "$out"
(cd "$out" && du -h ./*.deb) >&2
