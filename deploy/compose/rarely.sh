#!/bin/sh
# rarely.sh COMMAND...: a health check that runs the command at once until it succeeds, and from then on once a minute.
# The engine spends more processor time on a check than an idle service takes in 15 s. Its own setting for this,
# start_interval, needs a newer Docker than Debian 12 has.
passed=/dev/shm/edgelog-healthy  # Each start of a container empties this folder.
if [ -e "$passed" ]; then
  sleep 55
  rm "$passed"
fi
"$@" && : >"$passed"
