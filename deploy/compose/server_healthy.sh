#!/bin/sh
# The health check of server.yml: setup has succeeded since the container started, no service keeps failing, and the
# services that every server has are ready.
if [ ! -e "$SVDIR/set-up" ]; then
  echo "Setup has not succeeded yet. The log of the container says why."
  exit 1
fi
! sv status "$SVDIR"/edgelog-* | grep 'want up' || exit 1
exec sh "$(dirname "$0")/healthy.sh" http://127.0.0.1:9292/readyz http://127.0.0.1:9392/readyz http://127.0.0.1:9443/readyz \
  http://127.0.0.1:8090/readyz http://127.0.0.1:8091/readyz
