#!/bin/bash
# Runs the README's two commands as on a machine with a past: Debian's python3-kafka and python3-paho-mqtt are installed,
# another Python with other versions of our packages comes first in the PATH, and there is no micromamba.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

/usr/bin/python3 -c 'import kafka, paho.mqtt'
/usr/bin/python3 -m venv "$work/python"
"$work/python/bin/pip" install --quiet --disable-pip-version-check pytest==6.2.5 confluent-kafka kafka-python aiosmtpd==1.4.2
mkdir "$work/bin"
for folder in ${PATH//:/ }; do
  [ ! -d "$folder" ] || find "$folder/" -mindepth 1 -maxdepth 1 ! -name micromamba -exec ln -s -t "$work/bin" {} + 2>/dev/null || true
done
used=(env -u CI "PATH=$work/python/bin:$work/bin" "PYTHONPATH=$(echo "$work"/python/lib/*/site-packages)" PYTEST_ADDOPTS=--no-such-flag)
"${used[@]}" ./run demo --seconds 15
"${used[@]}" ./run test
