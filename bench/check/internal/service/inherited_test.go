package service

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// In the wanted values, @@ stands for the host that cannot be reached.
func TestHiddenVariables(t *testing.T) {
	for variable, want := range map[string]string{
		"JOBS=rediss://:it's@cache:6380/1":                         "rediss://@@",
		"A=redis+sentinel://a:26379,b:26379/primary":               "redis+sentinel://@@",
		"A=sentinel://a;sentinel://b":                              "sentinel://@@",
		"A=postgresql+psycopg2://u:p@db/shop?host=db":              "postgresql+psycopg2://@@",
		"A=postgres:///shop":                                       "postgres://@@",
		"A=mysql2://localhost/shop":                                "mysql2://@@",
		"A=mongodb+srv://db/shop":                                  "mongodb+srv://@@",
		"A=jdbc:h2:tcp://db/shop":                                  "jdbc:h2:tcp://@@",
		"A=jdbc:oracle:thin:@db:1521:shop":                         "jdbc:oracle:thin:@@@",
		"A=app:secret@tcp(db:3306)/shop":                           "tcp(@@)/shop",
		"A=host=db dbname=shop":                                    "host=@@ dbname=shop",
		"A=mysql:host=db;dbname=shop":                              "mysql:host=@@;dbname=shop",
		"A=Database=shop;Server=db,1433":                           "Database=shop;Server=@@",
		"JAVA_OPTS=-Xmx1g -Durl=jdbc:mysql://db/shop -Da=b":        "-Xmx1g -Durl=jdbc:mysql://@@ -Da=b",
		`SETTINGS={"cache":"redis://cache","admin":"a@b.example"}`: `{"cache":"redis://@@","admin":"a@b.example"}`,

		"PGHOST=/run/postgresql":                    "@@",
		"REDISHOST=cache":                           "@@",
		"DB_HOST=localhost":                         "@@",
		"DB_HOST_QA=db":                             "@@",
		"PGHOST_UNPOOLED=db":                        "@@",
		"REDIS_HOST_CACHE=cache":                    "@@",
		"REDIS_PRIMARY=cache":                       "@@",
		"TYPEORM_HOST=db":                           "@@",
		"ORDERSDB_HOST=db":                          "@@",
		"PG_CONN=host=db user=app":                  "host=@@ user=app",
		"ConnectionStrings__Redis=cache,ssl=1":      "@@",
		"A=-Dspring.data.redis.host=cache -Da=b":    "-Dspring.data.redis.host=@@ -Da=b",
		`A={"spring.redis.host": "cache"}`:          `{"spring.redis.host": "@@"}`,
		"DB_HOST_REPLICA=db":                        "@@",
		"DB_SOCKET=/run/mysqld.sock":                "@@",
		"MYSQL_UNIX_PORT=/run/mysqld.sock":          "@@",
		"SPRING_DATA_REDIS_SENTINEL_NODES=a:26379":  "@@:26379",
		"REDIS=10.0.0.1:6379":                       "@@:6379",
		"REDIS_PORT=tcp://10.0.0.1:6379":            "tcp://@@:6379",
		"REDIS_URL=unix:///run/redis.sock":          "unix://@@",
		"DATABASE_URL=sqlite:///shop.db":            "sqlite://@@",
		"ConnectionStrings__Redis=cache:6379,ssl=1": "@@:6379",
		"UPSTASH_REDIS_REST_URL=https://a.example":  "https://@@",
	} {
		name, _, _ := strings.Cut(variable, "=")
		if i := strings.LastIndex(want, "@@"); i >= 0 {
			want = want[:i] + nowhere + want[i+2:]
		}
		if got := hiddenVariables([]string{variable})[name]; got != want {
			t.Errorf("%s: got %q, want %q", variable, got, want)
		}
	}
}

func TestHiddenVariables_Libpq(t *testing.T) {
	want := map[string]string{"PGHOSTADDR": "", "PGSERVICE": "", "PGHOST": nowhere}
	if diff := cmp.Diff(want, hiddenVariables([]string{"PGHOSTADDR=10.0.0.1", "PGSERVICE=staging"})); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestHiddenVariables_KeepsOthers(t *testing.T) {
	if got := hiddenVariables([]string{
		"PATH=/opt/redis:/usr/lib/postgresql/15/bin", "GOPROXY=https://redis.example/go,direct", "GOSUMDB=sum.golang.org",
		"DOCKER_HOST=tcp://docker:2375", "DOCKER_HOST=unix:///run/docker.sock", "HTTPS_PROXY=http://u:p@proxy:3128",
		"NO_PROXY=redis,db:5432", "PIP_INDEX_URL=https://index.example/simple", "SSL_CERT_FILE=/etc/redis/ca.pem",
		"DBUS_SESSION_BUS_ADDRESS=unix:path=/run/bus", "SSH_AUTH_SOCK=/run/agent", "GPG_AGENT_SOCK=/run/gpg", "HOSTNAME=db",
		"ACTIONS_CACHE_URL=https://cache.example", "REDIS_DOWNLOAD_URL=http://redis.example/7.tgz", "XDG_CACHE_HOME=/c",
		"POSTGRES_HOST_AUTH_METHOD=trust", "POSTGRES_IMAGE=postgres:16", "REDIS_SENTINEL=true", "REDIS_PORT=6379",
		"DB_NAME=shop", "DB_PASSWORD=secret", "DB_CONNECTION=pgsql", "DB_SOCKET_TIMEOUT=5s", "DATABASE_URL=",
		"PGSSLROOTCERT=/etc/ca.pem", "KAFKA_BROKER_URL=kafka:9092", "SMTP_HOST=mail", "OPTIONS=host=web port=80",
	}); len(got) > 0 {
		t.Errorf("got %q, want nothing hidden", got)
	}
}
