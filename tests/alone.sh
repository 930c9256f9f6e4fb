#!/bin/sh
# Runs a command in a network of its own, where this user may make one: tests that run side by side use the same ports.
# With --possible it only tells, by its exit code, whether this user may.
PATH=$PATH:/usr/sbin
if [ "$(id -u)" = 0 ]; then
  enter="unshare --net" drop=""
else
  enter="unshare --net --map-current-user --keep-caps" drop="setpriv --inh-caps=-all --ambient-caps=-all"
fi
if ! $enter ip link set lo up 2>/dev/null; then
  [ "$1" != --possible ] || exit 1
  exec "$@"
fi
[ "$1" != --possible ] || exit 0
exec $enter sh -c 'ip link set lo up; exec "$@"' sh $drop "$@"
