# Runs PostgreSQL: FILE NUMBER
# $LOCKCOST_SERVER_CONFIG is the text of FILE. Its first line has the password.
set -eu
file=$1
dir=${file%/*}
for bin in /usr/lib/postgresql/*/bin; do PATH=$bin:$PATH; done
[ -z "${LOCKCOST_PROGRAM:-}" ] || PATH=${LOCKCOST_PROGRAM%/*}:$PATH
for program in postgres initdb; do
	command -v $program >/dev/null || {
		echo "$program" >&2
		exit 96
	}
done

umask 077
if [ ! -e "$dir/data" ]; then
	mkdir -p "$dir"
	printf '%s' "$LOCKCOST_SERVER_CONFIG" >"$file"
	# The user probe has no privileges. It is for measuring round trips.
	printf '%s\n' 'host all probe 127.0.0.1/32 trust' 'host all all 127.0.0.1/32 scram-sha-256' >"$dir/hba.conf"
	sed -n '1s/^# //p' "$file" >"$dir/password"
	initdb --no-sync --username=lockcost --pwfile="$dir/password" --auth=scram-sha-256 --no-locale --encoding=UTF8 "$dir/data"
	echo 'CREATE ROLE probe LOGIN' | postgres --single -D "$dir/data" postgres
elif [ -e "$dir/data/postmaster.pid" ]; then
	sleep 0.2 # after a kill, the server's processes end a moment later
fi
unset LOCKCOST_SERVER_CONFIG
exec postgres -D "$dir/data" -c config_file="$file"
