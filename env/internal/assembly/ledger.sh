# Runs MariaDB or MySQL with its data in a directory: DIR OPTION...
# The first start creates the system tables, removes accounts without a
# password, and runs the SQL in $LOCKCOST_SERVER_CONFIG.
set -eu
dir=$1
shift
PATH=$PATH:/usr/local/sbin:/usr/sbin:/usr/libexec
server=${LOCKCOST_PROGRAM:-$(command -v mariadbd || command -v mysqld)} || {
	echo mariadbd or mysqld >&2
	exit 96
}
# The socket's path is relative to the datadir, because a full path may be too
# long for a socket.
set -- --no-defaults --user="$(id -un)" --datadir="$dir/data" --tmpdir="$dir/tmp" \
	--socket=socket --pid-file="$dir/pid" "$@"
text=$LOCKCOST_SERVER_CONFIG
unset LOCKCOST_SERVER_CONFIG

case $("$server" --no-defaults --version) in
*MariaDB*)
	case $* in *thread-pool-size=*) set -- "$@" --thread-handling=pool-of-threads ;; esac
	# This does what mariadb-install-db does, which needs programs of another
	# package. It leaves out the HELP texts and the sys views, which take most
	# of the time.
	share=$("$server" --no-defaults --user="$(id -un)" --verbose --help 2>/dev/null |
		sed -n 's/^character-sets-dir  *//p')
	share=$(dirname "$share")
	tables() {
		printf '%s;\n' 'CREATE DATABASE mysql' 'USE mysql' 'SET @auth_root_socket=NULL'
		for f in system_tables performance_tables system_tables_data; do
			cat "$share/mariadb_$f.sql" 2>/dev/null || cat "$share/mysql_$f.sql"
		done
		echo "DELETE FROM global_priv WHERE User <> 'mariadb.sys';"
		echo 'DELETE FROM proxies_priv;'
	}
	make() {
		tables >"$dir/tables.sql"
		"$server" "$@" --bootstrap --log-warnings=0 --enforce-storage-engine= \
			--max-allowed-packet=8M <"$dir/tables.sql"
		rm "$dir/tables.sql"
	}
	;;
*)
	server=$(readlink -f "$server") # it looks for its other files relative to this path
	set -- "$@" --loose-mysqlx=OFF --secure-file-priv=NULL
	# On a single CPU, MySQL's page cleaner holds up all statements for 10 to 30 ms
	# once a second. Like MariaDB, it then flushes only what it must, and has no
	# performance schema, which takes a sixth of the servers' CPU time.
	case $* in *thread-pool-size=*)
		set -- "$@" --innodb-io-capacity=200 --loose-innodb-idle-flush-pct=0 \
			--innodb-max-dirty-pages-pct-lwm=0 --performance-schema=OFF
		;;
	esac
	make() { "$server" "$@" --initialize-insecure; }
	text="DROP USER 'root'@'localhost';
$text"
	;;
esac

if [ ! -e "$dir/made" ]; then
	umask 077
	mkdir -p "$dir/data" "$dir/tmp"
	make "$@"
	printf '%s' "$text" >"$dir/first.sql"
	: >"$dir/made"
	set -- "$@" --init-file="$dir/first.sql"
else
	rm -f "$dir/first.sql"
fi
exec "$server" "$@"
