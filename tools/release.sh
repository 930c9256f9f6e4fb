#!/bin/bash
# Builds everything that a release publishes, tries each part, and prints the folder; ./run release calls it.
# The folder gets its name only after every trial has passed, so nothing untried can be published by mistake.
set -euo pipefail
umask 022  # The users of the trial systems, and whoever publishes the files, must be able to read them.
cd "$(dirname "$(readlink -f "$0")")/.."
version=$(sed -n 's/^project(edgelog VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)
out=build/releases/$version
refuse() { echo "./run release: $1" >&2; exit "$2"; }

commit=$(git rev-parse HEAD)
changes=$(git status --porcelain)
[ -z "$changes" ] || refuse "the checkout has changes, which no commit would describe; commit or remove them" 2
for tag in $(git tag --points-at HEAD --list 'v*'); do
  [ "$tag" = "v$version" ] || refuse "the tag is $tag, but CMakeLists.txt says $version" 2
done
[ "$(id -u)" = 0 ] || refuse "it builds and boots other Debians, which needs root: use sudo" 3
[ "$(uname -m)" = x86_64 ] || refuse "it builds for amd64 and emulates arm64, which needs an x86-64 machine" 3
{ docker info && docker compose version; } >/dev/null 2>&1 ||
  refuse "it builds the image, which needs a running Docker engine with the command \`docker compose\`" 3
./run packages base test deb chroot boot

# The trials come after hours of compiling, so what they need is checked now.
PYTHONPATH=.:deploy /usr/bin/python3 -c 'from tests.debian import systems; exit(not systems.possible())' ||
  refuse "it boots Debians, which needs a writable cgroup2 hierarchy and network namespaces" 3
taken=$(ss -Hltn | grep -oE ':(8083|809[01]|8181|8443|8883|909[2-4]|9192|9292|9392|9443) ' | sort -u | tr -d ':\n' || true)
[ -z "$taken" ] || refuse "it tries the demo and a server in containers; stop what listens on these ports: $taken" 3

# A trial of the packages that is skipped exits with 77, which ends this script like a failure.
rm -rf "$out" "$out.untried"
mkdir -p "$out.untried"
for debian in 12 13; do
  native=$(./run package --debian $debian)
  arm64=$(./run package --debian $debian --arch arm64)
  PYTHONPATH=.:deploy /usr/bin/python3 -m tests.debian.packages quick-start --packages "$native" >&2
  PYTHONPATH=.:deploy /usr/bin/python3 -m tests.debian.packages arm64 --packages "$native" --arm64 "$arm64" >&2
  cp "$native"/*.deb "$arm64"/*.deb "$out.untried"
done
/usr/bin/python3 -m pytest tests/deploy/containers_test.py >&2
docker tag edgelog "edgelog:$version"
docker save edgelog:latest "edgelog:$version" | gzip >"$out.untried/edgelog-$version-image.tar.gz"
(cd "$out.untried" && sha256sum -- * >SHA256SUMS && sha256sum --check --quiet SHA256SUMS)
[ "$(git rev-parse HEAD; git status --porcelain)" = "$commit" ] ||
  refuse "the checkout has changed meanwhile, so the files may be of different sources; run it again" 2
mv "$out.untried" "$out"
echo "$out"
