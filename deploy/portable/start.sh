#!/bin/sh
# Starts the agent of this archive with the archive's own C library, wherever the folder lies.
self=$(readlink -f "$0") || exit 1
# The launcher of an older archive has started this one, whose own CAs are newer.
[ "${SSL_CERT_FILE:-}" != "${EDGELOG_ARCHIVE:-}/share/ca-certificates.crt" ] || SSL_CERT_FILE=
EDGELOG_ARCHIVE=${self%/bin/*}
GCONV_PATH=$EDGELOG_ARCHIVE/lib/gconv
TZDIR=$EDGELOG_ARCHIVE/share/zoneinfo
# The machine's file is for another OpenSSL, and may name modules that this one cannot load.
OPENSSL_CONF=/dev/null
# The machine's CAs come first, because they may include a company's own.
if [ -z "${SSL_CERT_FILE:-}" ]; then
  for SSL_CERT_FILE in /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/ca-bundle.pem \
    /etc/ssl/cert.pem "$EDGELOG_ARCHIVE/share/ca-certificates.crt"; do
    [ ! -s "$SSL_CERT_FILE" ] || break
  done
fi
export EDGELOG_ARCHIVE GCONV_PATH TZDIR OPENSSL_CONF SSL_CERT_FILE
# procd preloads a library that needs musl.
unset LD_PRELOAD
exec "$EDGELOG_ARCHIVE/lib/edgelog-agent" --inhibit-cache --inhibit-rpath '' --library-path "$EDGELOG_ARCHIVE/lib" \
  "$EDGELOG_ARCHIVE/libexec/edgelog-agent" "$@"
