#!/bin/sh
# Installs what unpack needs on another system than Debian: Debian's keys, and debootstrap for its mirror.
set -eu

. /etc/os-release
[ "$ID" = debian ] || exec sh "${0%/*}/../../deps.sh" \
	/usr/share/keyrings/debian-archive-keyring.gpg=debian-archive-keyring debootstrap=debootstrap
