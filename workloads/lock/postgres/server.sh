# Runs PostgreSQL: FILE NUMBER
# $LOCKCOST_SERVER_CONFIG is the text of FILE. Its first line has the password.
set -eu
file=$1
dir=${file%/*}
for bin in /usr/lib/postgresql/*/bin; do PATH=$bin:$PATH; done
[ -z "${LOCKCOST_PROGRAM:-}" ] || PATH=${LOCKCOST_PROGRAM%/*}:$PATH
upstream=$(printf '%s' "$LOCKCOST_SERVER_CONFIG" | sed -n "s/^primary_conninfo = '\(.*\)'$/\1/p")
for program in postgres initdb ${upstream:+pg_basebackup}; do
	command -v $program >/dev/null || {
		echo "$program" >&2
		exit 96
	}
done

umask 077
password=$(printf '%s' "$LOCKCOST_SERVER_CONFIG" | sed -n '1s/^# //p')
[ -z "$upstream" ] || export PGPASSWORD="$password"
if [ ! -e "$dir/data" ]; then
	mkdir -p "$dir"
	printf '%s' "$LOCKCOST_SERVER_CONFIG" >"$file"
	# The user probe has no privileges. It is for measuring round trips.
	printf 'host %s 127.0.0.1/32 %s\n' 'all probe' trust 'all all' scram-sha-256 'replication all' scram-sha-256 >"$dir/hba.conf"
	if [ -n "$upstream" ]; then
		pg_basebackup --no-sync --checkpoint=fast --dbname="$upstream" --pgdata="$dir/data"
		: >"$dir/data/standby.signal"
	else
		printf '%s\n' "$password" >"$dir/password"
		initdb --no-sync --username=lockcost --pwfile="$dir/password" --auth=scram-sha-256 --no-locale --encoding=UTF8 "$dir/data"
		echo 'CREATE ROLE probe LOGIN' | postgres --single -D "$dir/data" postgres
	fi
elif [ -e "$dir/data/postmaster.pid" ]; then
	sleep 0.2 # after a kill, the server's processes end a moment later
fi
unset LOCKCOST_SERVER_CONFIG
exec postgres -D "$dir/data" -c config_file="$file"
