#!/bin/sh
# An agent of docker-compose.yml: agent.sh FOLDER SECRETS NAME SERVER FLAGS...
# It enrols at its first start, with the code in SECRETS. With a password from before enrolment, it logs in at SERVER.
set -eu
folder=$1 secrets=$2 name=$3 server=$4
shift 4
if [ -e "$secrets/$name.password" ]; then
  set -- --id "$name" --uplink-servers "$server" --uplink-password-file "$secrets/$name.password" "$@"
elif [ ! -e "$folder/enrolment/enrolled.toml" ]; then
  edgelog-agent enrol "@$secrets/code" --data "$folder" --no-start
fi
exec edgelog-agent --data "$folder" "$@"
