#!/bin/bash
# release.sh [STEP...]: builds everything that a release publishes, tries each part, and prints the folder.
# Each step that has passed is noted with its commit, so a second call continues where the first one stopped. The folder
# gets its name only after every step has passed, so nothing untried can be published by mistake.
set -euo pipefail
umask 022  # The users of the trial systems, and whoever publishes the files, must be able to read them.
cd "$(dirname "$(readlink -f "$0")")/.."
version=$(sed -n 's/^project(edgelog VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)
out=build/releases/$version
work=$out.untried
steps=(packages-12 try-packages-12 packages-13 try-packages-13 archives try-archives image try-image)
python=(./run python)
refuse() { echo "./run release: $1" >&2; exit "$2"; }

is_done() { [ -e "$work/passed/$1" ]; }

need_step() { is_done "$2" || refuse "the step $1 needs the step $2 first" 2; }

need_debians() {
  "${python[@]}" -c 'from tests.debian import systems; exit(not systems.possible())' ||
    refuse "it boots Debians, which needs a writable cgroup2 hierarchy and network namespaces" 3
  "${python[@]}" -c 'from tests.debian import packages; packages.check_pages()' ||
    refuse "the trials cannot follow the manual; adapt tests/debian/packages.py to its pages" 2
}

need_emulator() {
  "${python[@]}" -c 'from tests.portable import router; exit(not router.can_emulate())' ||
    refuse "it runs the archives for ARM through a binfmt_misc of their own, which needs Linux 6.7 or later" 3
}

need_engine() {
  { docker info && docker compose version; } >/dev/null 2>&1 ||
    refuse "the image needs a running Docker engine with the command \`docker compose\`" 3
}

need_free_ports() {
  local taken
  taken=$(ss -Hltn | grep -oE ':(8083|809[01]|8181|8443|8883|909[2-4]|9192|9292|9392|9443) ' | sort -u | tr -d ':\n' || true)
  [ -z "$taken" ] || refuse "it tries the demo and a server in containers; stop what listens on these ports: $taken" 3
}

# The trials come after hours of compiling, so what a step needs is checked before any step runs.
check_needs() {
  case "$1" in
    packages-* | archives) [ "$(uname -m)" = x86_64 ] || refuse "it builds for amd64 and emulates arm64, which needs an x86-64 machine" 3 ;;
    try-packages-*) need_debians ;;
    try-archives) need_debians; need_emulator ;;
    image) need_engine ;;
    try-image) need_engine; need_free_ports ;;
  esac
}

run_step() {
  local debian=${1##*-} built=${1#try-} folder processor
  [ "$built" = "$1" ] || need_step "$1" "$built"
  rm -f "$work/passed/$1" "$work/passed/try-$built"
  case "$1" in
    packages-*)
      rm -rf "$work/debian$debian"
      folder=$(./run package --debian "$debian")
      install -D -m 644 -t "$work/debian$debian/amd64" "$folder"/*.deb
      cp -r "$folder/image" "$work/debian$debian/image"
      folder=$(./run package --debian "$debian" --arch arm64)
      install -D -m 644 -t "$work/debian$debian/arm64" "$folder"/*.deb
      ;;
    try-packages-*)  # A trial that is skipped exits with 77, which ends this script like a failure.
      folder=$work/debian$debian
      "${python[@]}" -m tests.debian.packages quick-start --packages "$folder/amd64"
      "${python[@]}" -m tests.debian.packages arm64 --packages "$folder/amd64" --arm64 "$folder/arm64"
      ;;
    archives)
      rm -rf "$work/archives"
      folder=$(./run package --portable)
      install -D -m 644 -t "$work/archives" "$folder"/edgelog-agent-"$version"-linux-{amd64,arm64,armhf}.tar.gz
      ;;
    try-archives)
      need_step "$1" packages-12
      ./run build package programs  # the server for these sites; on Debian, this machine's packages have compiled it
      for processor in amd64 arm64 armhf; do
        "${python[@]}" -m tests.portable.archives "$processor" --archives "$work/archives" --bin build/package/bin
      done
      "${python[@]}" -m tests.debian.packages archive --archives "$work/archives" --packages "$work/debian12/amd64"
      ;;
    image)  # This step needs package sources, and its trial needs the engine's own networks.
      need_step "$1" packages-12
      "${python[@]}" -c 'from tests.compat import packages; packages.testcontainers()'
      tools/image.sh build "$work/debian12/image" --tag edgelog --tag "edgelog:$version"
      docker save edgelog:latest "edgelog:$version" | gzip >"$work/image.tar.gz"
      ;;
    try-image)
      docker load --input "$work/image.tar.gz"
      "${python[@]}" -m pytest tests/deploy/containers_test.py --image present | tee "$work/try-image.log"
      [[ $(tail -n 1 "$work/try-image.log") = *" 0 failed, 0 skipped" ]] || refuse "a part of the image's trial was skipped" 1
      ;;
  esac
  [ "$(git rev-parse HEAD; git status --porcelain)" = "$commit" ] ||
    refuse "the checkout has changed meanwhile, so the files may be of different sources; run it again" 2
  touch "$work/passed/$1"
}

gather() {
  local files=$work/files
  rm -rf "$files"
  install -D -m 644 -t "$files" "$work"/debian*/*/*.deb "$work"/archives/*.tar.gz
  cp "$work/image.tar.gz" "$files/edgelog-$version-image.tar.gz"
  tools/apt_repository.sh "$files/apt" "$EDGELOG_SIGNING_KEY" "$files"/*.deb
  tar -C "$files" -czf "$files/edgelog-$version-apt.tar.gz" apt
  (cd "$files" && sha256sum -- *.deb *.tar.gz >SHA256SUMS && sha256sum --check --quiet SHA256SUMS)
  gpg --batch --local-user "$EDGELOG_SIGNING_KEY" --armor --detach-sign "$files/SHA256SUMS"
  rm -rf "$out"
  mv "$files" "$out"
}

for step in "$@"; do
  [[ " ${steps[*]} " = *" $step "* ]] || refuse "unknown step \"$step\"; there are: ${steps[*]}" 2
done
commit=$(git rev-parse HEAD)
[ -z "$(git status --porcelain)" ] || refuse "the checkout has changes, which no commit would describe; commit or remove them" 2
for tag in $(git tag --points-at HEAD --list 'v*'); do
  [ "$tag" = "v$version" ] || refuse "the tag is $tag, but CMakeLists.txt says $version" 2
done
[ "$(id -u)" = 0 ] || refuse "it builds and boots other Debians, which needs root: use sudo" 3
./run packages base test deb chroot boot signing
# A key that has expired or wants a passphrase would otherwise fail only after the last trial.
[ -n "${EDGELOG_SIGNING_KEY:-}" ] && gpg --batch --local-user "$EDGELOG_SIGNING_KEY" --sign </dev/null >/dev/null ||
  refuse "set EDGELOG_SIGNING_KEY to a key of gpg that can sign without a passphrase. This makes one:
  gpg --batch --passphrase '' --quick-generate-key NAME default sign never" 3

if [ "$(cat "$work/commit" 2>/dev/null)" != "$commit" ]; then
  rm -rf "$work"
  mkdir -p "$work/passed"
  echo "$commit" >"$work/commit"
fi
open_steps() { for step in "${steps[@]}"; do is_done "$step" || echo "$step"; done; }
[ $# != 0 ] || set -- $(open_steps)
for step in "$@"; do check_needs "$step"; done
for step in "$@"; do
  echo "== release: $step" >&2
  run_step "$step" >&2
done
if [ -n "$(open_steps)" ]; then
  echo "== release: still to do: $(open_steps | xargs); ./run release continues with them" >&2
  exit 0
fi
gather >&2
echo "$out"
