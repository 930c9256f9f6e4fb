#!/bin/bash
# chroot.sh 12|13 ARCH COMMAND...: runs a command of ./run package in a Debian of its own, build/chroots/debianN-ARCH.
# ARCH is only a part of that name; the archives' three processors share the one called "portable".
# That system sees the sources and shares build/packages; its other build directories are its own. The mounts are in a
# namespace and end with the command. EDGELOG_MIRROR names another Debian mirror.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
[ "$(id -u)" = 0 ] || { echo "Another Debian or architecture is built in a chroot, which needs root: use sudo." >&2; exit 3; }
declare -A suites=([12]=bookworm [13]=trixie)
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
release=$1 root=$PWD/build/chroots/debian$1-$2
shift 2

if [ ! -d "$root" ]; then
  echo "== installing Debian $release into $root" >&2
  rm -rf --one-file-system "$root.new"
  mkdir -p "$root.new"
  # Where Debian's keys are missing, as on Ubuntu, debootstrap would by default install packages without checking them.
  [ -e $keyring ] || { echo "$keyring is missing: install the package debian-archive-keyring." >&2; exit 3; }
  debootstrap --variant=minbase --keyring=$keyring "${suites[$release]}" "$root.new" \
    "${EDGELOG_MIRROR:-http://deb.debian.org/debian}" >"$root.log" 2>&1 || { tail -20 "$root.log" >&2; exit 1; }
  printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$root.new/usr/sbin/policy-rc.d"  # starts no service
  mv "$root.new" "$root"
fi
mkdir -p "$root/src" "$root/build/packages" build/packages
cp /etc/resolv.conf "$root/etc/resolv.conf"
# There, ./run fetches GCC 16 with it. Cross compilers are Debian's.
if micromamba=$(command -v micromamba); then install -D "$micromamba" "$root/usr/local/bin/micromamba"; fi

exec unshare --mount --pid --kill-child --mount-proc="$root/proc" bash -ec '
  root=$1
  shift
  mount --rbind /dev "$root/dev"
  mount --bind . "$root/src"
  mount --bind "$root/build" "$root/src/build"
  mount --bind build/packages "$root/src/build/packages"
  exec chroot "$root" /usr/bin/env -i --chdir=/src HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin EDGELOG_CHROOT=1 "$@"
' bash "$root" EDGELOG_JOBS="${EDGELOG_JOBS:-$(nproc)}" SOURCE_DATE_EPOCH="$(debian/build.sh --time)" "$@"
