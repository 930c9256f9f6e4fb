#!/bin/sh
# Installs or upgrades edgelog-bacnet: the program in /opt/edgelog-bacnet, a link in /usr/local/bin, and a systemd unit.
# It needs python3-venv, and fetches bacpypes3 with pip. DESTDIR puts all of it under another root, for tests.
set -eu
here=$(dirname "$(readlink -f "$0")") root=${DESTDIR:-}
fail() { echo "edgelog-bacnet: $*" >&2; exit 1; }

[ -n "$root" ] || [ "$(id -u)" = 0 ] || fail "the installation needs root; run: sudo $0"
# The system's Python comes first: one from pyenv or uv lies in a home, which the service may not read.
python=$(PATH=/usr/bin:$PATH; command -v python3) || fail "python3 was not found; run: sudo apt install python3-venv"
"$python" -c 'import ensurepip' 2>/dev/null || fail "Python cannot make environments; run: sudo apt install python3-venv"
umask 022
points=$root/etc/edgelog/points.csv installed=$root/opt/edgelog-bacnet/bin/python
if [ -f "$points" ] && "$installed" -I -c 'import edgelog_bacnet' 2>/dev/null; then
  flags=
  [ -n "$root" ] || flags=$(systemctl show -p Environment -p ExecStart edgelog-bacnet 2>/dev/null) || true
  "$installed" -I "$here/keep_keys.py" "$points" "$flags"
fi
# pip builds inside the folder that it is given.
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
cp -r "$here/pyproject.toml" "$here/edgelog_bacnet" "$copy"
"$python" -m venv "$root/opt/edgelog-bacnet"
"$root/opt/edgelog-bacnet/bin/pip" install --quiet --disable-pip-version-check "$copy"
mkdir -p "$root/usr/local/bin" "$root/etc/systemd/system"
ln -sf "$root/opt/edgelog-bacnet/bin/edgelog-bacnet" "$root/usr/local/bin/edgelog-bacnet"
cp "$here/edgelog-bacnet.service" "$root/etc/systemd/system/"
if [ -z "$root" ] && [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  systemctl try-restart edgelog-bacnet
fi
echo "edgelog-bacnet is installed. To find your devices, run: edgelog-bacnet discover > points.csv"
