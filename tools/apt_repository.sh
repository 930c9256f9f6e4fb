#!/bin/bash
# apt_repository.sh FOLDER KEY DEB...: makes a signed apt repository, which any web server can serve as it is.
# KEY names a secret key of gpg. Each package goes to the suite of the Debian that its version ends in.
set -euo pipefail
out=$1 key=$2
shift 2
[ ! -e "$out" ] || { echo "$out exists already; remove it, or name another folder" >&2; exit 2; }
declare -A suites=([deb12]=bookworm [deb13]=trixie)

for deb in "$@"; do
  version=$(dpkg-deb --field "$deb" Version)
  suite=${suites[${version##*+}]:-}
  [ -n "$suite" ] || { echo "$deb: expected a version that ends in +deb12 or +deb13, got $version" >&2; exit 2; }
  install -D -m 644 -t "$out/pool/$suite" "$deb"
done

cd "$out"
for pool in pool/*; do
  suite=${pool#pool/}
  architectures=$(for deb in "$pool"/*.deb; do dpkg-deb --field "$deb" Architecture; done | sort -u | grep -vx all | xargs)
  for architecture in $architectures; do
    mkdir -p "dists/$suite/main/binary-$architecture"
    apt-ftparchive --arch "$architecture" packages "$pool" >"dists/$suite/main/binary-$architecture/Packages"
  done
  field=APT::FTPArchive::Release
  release=$(apt-ftparchive -o "$field::Origin=edgelog" -o "$field::Suite=$suite" -o "$field::Codename=$suite" \
    -o "$field::Components=main" -o "$field::Architectures=$architectures" release "dists/$suite")
  gpg --batch --local-user "$key" --digest-algo SHA256 --clearsign --output "dists/$suite/InRelease" <<<"$release"
done
gpg --batch --armor --export "$key" >edgelog.asc
