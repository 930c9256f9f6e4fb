#!/bin/bash
# Builds everything that a release publishes, tries each part, and prints the folder; ./run release calls it.
# The folder gets its name only after every trial has passed, so nothing untried can be published by mistake.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
version=$(sed -n 's/^project(edgelog VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)
out=build/releases/$version
refuse() { echo "./run release: $1" >&2; exit "$2"; }

changes=$(git status --porcelain)
[ -z "$changes" ] || refuse "the checkout has changes, which no commit would describe; commit or remove them" 2
for tag in $(git tag --points-at HEAD --list 'v*'); do
  [ "$tag" = "v$version" ] || refuse "the tag is $tag, but CMakeLists.txt says $version" 2
done
[ "$(id -u)" = 0 ] || refuse "it builds and boots other Debians, which needs root: use sudo" 3
docker info >/dev/null 2>&1 || refuse "it builds the image, which needs a running Docker engine with Compose" 3
./run packages base test deb chroot boot

# A trial that is skipped exits with 77, which ends this script like a failure.
rm -rf "$out" "$out.untried"
mkdir -p "$out.untried"
for debian in 12 13; do
  native=$(./run package --debian $debian)
  arm64=$(./run package --debian $debian --arch arm64)
  /usr/bin/python3 tests/debian/packages_test.py quick-start --packages "$native" >&2
  /usr/bin/python3 tests/debian/packages_test.py arm64 --packages "$native" --arm64 "$arm64" >&2
  cp "$native"/*.deb "$arm64"/*.deb "$out.untried"
done
/usr/bin/python3 tests/deploy/containers_test.py >&2
docker tag edgelog "edgelog:$version"
docker save edgelog:latest "edgelog:$version" | gzip >"$out.untried/edgelog-$version-image.tar.gz"
(cd "$out.untried" && sha256sum -- * >SHA256SUMS && sha256sum --check --quiet SHA256SUMS)
mv "$out.untried" "$out"
echo "$out"
