#!/bin/sh
# Builds the etcd version of go.mod into the cache, unless it is there. Many
# systems have no etcd package, or an old one.
set -eu
cd "$(dirname "$0")"

dir=${XDG_CACHE_HOME:-$HOME/.cache}/lockcost/bin
version=$(go list -m -f '{{.Version}}' go.etcd.io/etcd/server/v3)
etcd=$dir/etcd-$version
[ ! -x "$etcd" ] || exit 0

mkdir -p "$dir"
echo "Building etcd $version, once: up to some minutes" >&2
# Build under another name first, because somebody else may build it at the same
# time.
unfinished=$dir/unfinished-etcd-$$
trap 'rm -f "$unfinished"' EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM
CGO_ENABLED=0 go build -o "$unfinished" go.etcd.io/etcd/server/v3
mv "$unfinished" "$etcd"
