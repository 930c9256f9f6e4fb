#!/bin/sh
# What systemd and procd run. It starts the agent only on a data folder that outlasts a reboot. Both run it again after
# a failure, so a disk that is mounted late only delays the agent.
home=/opt/edgelog-agent
. "$home/share/storage.sh"
refuse() { echo "edgelog-agent does not start: $1" >&2; exit 1; }

data=$(configured_data)
case "$data" in /*) ;; *) refuse "expected a line data = \"/FOLDER\" at the top of $config" ;; esac
[ -d "$data" ] || refuse "its data folder $data is missing; mount its disk, or run $home/install to make it"
! is_in_memory "$data" ||
  refuse "its data folder $data is in memory, so a reboot would lose events; move it to a disk, and set data in $config"
cd "$data" || exit 1
exec "$home/bin/edgelog-agent" --config "$config"
