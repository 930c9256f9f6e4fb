#!/bin/bash
# The server that sites reach in docker-compose.yml: mqtt.sh FOLDER ENROLMENT SITES GATEWAY
# It runs Mosquitto and the enrolment service. Sites enrol at HOST:PORT of ENROLMENT, and send to that of SITES. The
# gateway connects to the address GATEWAY. A FOLDER from before enrolment keeps its sites' passwords instead.
set -eu
folder=$1 enrolment=$2 sites=$3 gateway=$4
if [ -e "$folder/house-1.password" ]; then
  python3 "$(dirname "$0")/../mosquitto.py" cloud --dir "$folder" --host "${gateway%:*}" --port "${gateway##*:}" \
    --agents house-1,house-2,house-3
  exec mosquitto -c "$folder/mosquitto.conf"
fi
export EDGELOG_ENROL_DIR=$folder/enrol
edgelog-enrol init "${enrolment%:*}" --port "${enrolment##*:}" --mqtt-port "${sites##*:}" --gateway-listen "$gateway" \
  --mosquitto-dir "$folder/mosquitto"
# Started as root, Mosquitto would become another user, who may not read the volume.
conf=$folder/mosquitto/mosquitto.conf
[ "$(id -u)" != 0 ] || grep -q "^user " "$conf" || echo "user root" >>"$conf"
edgelog-enrol serve --listen "${gateway%:*}" --admin 127.0.0.1:0 &
edgelog-enrol mosquitto --mosquitto-dir "$folder/mosquitto" --user "$(id -un)" &
# If either ends, the other must too, so that the container is started again.
trap 'kill $(jobs -p) 2>/dev/null; wait; exit 0' TERM INT
wait -n || true
kill $(jobs -p) 2>/dev/null
wait
exit 1
