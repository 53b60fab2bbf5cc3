# Runs Redis or Valkey, or a Sentinel: FILE [--sentinel].
# The first start writes $LOCKCOST_SERVER_CONFIG to FILE. After that the server rewrites
# it.
set -eu
file=$1
PATH=$PATH:/usr/local/sbin:/usr/sbin:/usr/libexec
server=${LOCKCOST_PROGRAM:-$(command -v redis-server || command -v valkey-server)} || {
	echo redis-server or valkey-server >&2
	exit 96
}
if [ ! -e "$file" ]; then
	umask 077
	[ -e "${file%/*}" ] || mkdir -p "${file%/*}"
	printf '%s' "$LOCKCOST_SERVER_CONFIG" >"$file"
fi
unset LOCKCOST_SERVER_CONFIG
exec "$server" "$@"
