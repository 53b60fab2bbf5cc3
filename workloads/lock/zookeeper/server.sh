# Runs ZooKeeper: FILE NUMBER
# $LOCKCOST_SERVER_CONFIG is the text of FILE, which is in the dataDir. NUMBER is the
# server's myid.
set -eu
file=$1
dir=${file%/*}
java=${LOCKCOST_PROGRAM:-$(command -v java)} || {
	echo java >&2
	exit 96
}

# Debian's jar names the jars that it needs, except for one for logging.
# Apache's has all of them in the same directory.
if [ -e /usr/share/java/zookeeper.jar ]; then
	jars=/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar
else
	for jars in "${ZOOKEEPER_HOME:-/opt/zookeeper}"/lib/zookeeper-[0-9]*.jar /apache-zookeeper-*/lib/zookeeper-[0-9]*.jar \
		/opt/*/lib/zookeeper-[0-9]*.jar /opt/*/*/lib/zookeeper-[0-9]*.jar; do
		[ ! -e "$jars" ] || break
	done
	[ -e "$jars" ] || {
		echo "zookeeper.jar (Debian's in /usr/share/java, or one in /apache-zookeeper-*/lib)" >&2
		exit 96
	}
	jars="${jars%/*}/*"
fi

umask 077
mkdir -p "$dir"
printf '%s' "$LOCKCOST_SERVER_CONFIG" >"$file"
echo "$2" >"$dir/myid"
unset LOCKCOST_SERVER_CONFIG
# Otherwise ZooKeeper would log each session during the measurement.
cat >"$dir/logback.xml" <<'END'
<configuration>
  <appender name="console" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%d{HH:mm:ss.SSS} %-5p [%t] %c{0}: %m%n</pattern></encoder>
  </appender>
  <root level="WARN"><appender-ref ref="console"/></root>
</configuration>
END

# By default, Java's heap could grow to a quarter of the machine's memory for
# each server. A lock service has only a few hundred nodes, and a heap of fixed
# size does not grow during a measurement. If a JVM is killed, the file of
# UsePerfData and the native libraries would stay in /tmp.
exec "$java" -Xms256m -Xmx256m -XX:-UsePerfData -Djava.io.tmpdir="$dir" \
	-Dlogback.configurationFile="$dir/logback.xml" \
	-Dorg.slf4j.simpleLogger.defaultLogLevel=warn -Dorg.slf4j.simpleLogger.showDateTime=true \
	-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS \
	-cp "$jars" org.apache.zookeeper.server.quorum.QuorumPeerMain "$file"
