#!/bin/sh
# A broker of docker-compose.yml: broker.sh FOLDER SECRETS CLUSTER INSIDE NAME OUTSIDE NAME FLAGS...
# It listens at INSIDE for containers and at OUTSIDE for the host; each NAME is where containers reach that listener.
# A FOLDER with the data of a broker that was alone, which cannot join a cluster, continues alone.
set -eu
folder=$1 secrets=$2 cluster=$3 listeners=inside=sasl_ssl://$4 advertised=inside=$5 outside=$6 outside_name=$7
shift 7
if [ -e "$secrets/open" ]; then
  set -- --listen "$outside" --advertised "$outside_name" "$@"
else
  listeners=$listeners,outside=sasl_ssl://$outside advertised=$advertised,outside=127.0.0.1:${outside##*:}
fi
set -- --listeners "$listeners" --advertised-listeners "$advertised" --superuser-password-file "$secrets/kafka.password" \
  --tls-certificate-file "$secrets/server.pem" --tls-key-file "$secrets/server.key" "$@"
if [ -d "$folder/broker" ]; then
  echo "$folder/broker has the data of a broker that was alone: it continues alone. For a cluster, remove this volume." >&2
  exec edgelog-broker --data "$folder/broker" "$@"
fi
exec edgelog-broker --data "$folder/cluster" --cluster "$cluster" --cluster-secret "$secrets/cluster" "$@"
