#!/bin/bash
# Makes the image from programs that are built already, instead of compiling them in the Dockerfile.
#   image.sh collect BIN FOLDER     on the Debian that built them: the programs, their runtime, and the list of their libraries' packages
#   image.sh build FOLDER FLAG...   anywhere: `docker build` of the Dockerfile's last stage around that folder
set -euo pipefail
tree=$(dirname "$(readlink -f "$0")")/..
case "${1:-} $#" in
  "collect 3")
    rm -rf "$3/bin" "$3/lib"
    install -D -m 644 -t "$3/lib/edgelog" "$2"/../lib/edgelog/*
    install -D -t "$3/bin" "$2"/*
    strip --strip-debug "$3"/bin/*
    "$tree/tools/runtime_packages.sh" "$3"/bin/* >"$3/packages.txt"
    ;;
  "build "*)
    context=$(mktemp -d)
    trap 'rm -rf "$context"' EXIT
    cp -r "$2" "$context/package"
    tar -C "$tree" -c --exclude __pycache__ --exclude deploy/portable deploy setup examples firmware-sim/profiles edge-agent/mappings |
      tar -C "$context" -x
    {
      sed '/^FROM /,$d' "$tree/Dockerfile"
      printf 'FROM scratch AS build\nCOPY package /src/build/package\n'
      sed -n '/^FROM [^ ]*$/,$p' "$tree/Dockerfile"
    } >"$context/Dockerfile"
    docker build --network host "${@:3}" "$context"
    ;;
  *) sed -n '2,4s/^# //p' "$0" >&2; exit 2 ;;
esac
