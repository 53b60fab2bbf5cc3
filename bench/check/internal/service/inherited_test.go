package service

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// In the wanted values, @@ stands for the host that cannot be reached.
func TestHiddenVariables(t *testing.T) {
	for variable, want := range map[string]string{
		"JOBS=rediss://:it's@cache:6380/1":                         "rediss://@@:6380",
		"A=redis+sentinel://a:26379,b:26379/primary":               "redis+sentinel://@@:26379",
		"A=sentinel://a;sentinel://b":                              "sentinel://@@",
		"A=postgresql+psycopg2://u:p@db/shop?host=db":              "postgresql+psycopg2://@@",
		"A=postgres:///shop":                                       "postgres://@@",
		"A=mysql2://localhost/shop":                                "mysql2://@@",
		"A=mongodb+srv://db/shop":                                  "mongodb+srv://@@",
		"A=jdbc:h2:tcp://db/shop":                                  "jdbc:h2:tcp://@@",
		"A=jdbc:oracle:thin:@db:1521:shop":                         "jdbc:oracle:thin:@@@",
		"A=app:secret@tcp(db:3306)/shop":                           "app:secret@tcp(@@:3306)/shop",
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

		"REDLOCK_NODES=10.0.0.1:6379,10.0.0.2:6379": "@@:6379",
		"A=a:6379,b":                                     "@@:6379",
		"A=a:6379 b:6380":                                "@@:6379 @@:6380",
		`A=["a:6379","b:6380"]`:                          `["@@:6379","@@:6380"]`,
		"A=[::1]:6379":                                   "@@:6379",
		"A=cache:6379/0":                                 "@@:6379/0",
		"A=app:secret@db:5432/shop":                      "@@:5432/shop",
		"A=mail.example:25":                              "@@:25",
		"A=--lock localhost:6379 -Dcache=a:6380":         "--lock @@:6379 -Dcache=@@:6380",
		"A=amqps://u:p@broker/v":                         "amqps://@@",
		"A=https://a.example,nats://b":                   "https://a.example,nats://@@",
		"A=jdbc:clickhouse:http://db/shop":               "jdbc:clickhouse:http://@@",
		"A=host=web port=80":                             "host=@@ port=80",
		"A=host='db' user=app":                           "host='@@' user=app",
		"A=Data Source=tcp:db,1433;User ID=app":          "Data Source=@@;User ID=app",
		"KAFKA_BROKER_URL=kafka:9092":                    "@@:9092",
		"ConnectionStrings__Registry=cache":              "@@",
		"DB_HOST_AUTH=db":                                "@@",
		"ADDR=127.0.0.1:6379":                            "@@:6379",
		"SMTP_HOST=mail":                                 "@@",
		"REDIS_ADDR=:6379":                               "@@:6379",
		"REDIS_HOST=0.0.0.0":                             "@@",
		"REDIS_DSN=app@cache.example":                    "@@",
		"DB_URI=app@db.example":                          "@@",
		"DB_HOST_PATH=/run/postgresql":                   "@@",
		"REDIS_URL=/run/redis.sock":                      "@@",
		"QUEUE=redis://":                                 "redis://@@",
		"REDIS_SENTINEL=a":                               "@@",
		"RDS_PROXY_HOST=db":                              "@@",
		"SERVER_ADDR=cache:6379":                         "@@:6379",
		`REDIS_NODES=["a", "b"]`:                         `["@@", "@@"]`,
		`REDIS_CONFIG={"db":0,"host":"a","port":6379}`:   `{"db":0,"host":"@@","port":6379}`,
		`A={"spring":{"redis":{"host": "a"}},"nodes":3}`: `{"spring":{"redis":{"host": "@@"}},"nodes":3}`,
		`A={"sentinels":[{"host":"a"},{"host":"b"}]}`:    `{"sentinels":[{"host":"@@"},{"host":"@@"}]}`,
		`A={"hosts":["a","b"],"master":"m"}`:             `{"hosts":["@@","@@"],"master":"m"}`,
		`A={"a":"{\"host\":\"db\"}"}`:                    `{"a":"{\"host\":\"@@\"}"}`,
		`A={"a":"redis:\/\/cache"}`:                      `{"a":"redis:\/\/@@"}`,
		"HOST_DB=db":                                     "@@",
		"REDIS_URL_QA=cache":                             "@@",
		"CACHE_HOST=0.0.0.0":                             "@@",
		"CACHE_ADDR=:6390":                               "@@:6390",
		"CACHE_SERVER_ADDR=:6390":                        "@@:6390",
		"CACHE_URL=/run/cache.sock":                      "@@",
		"REDLOCK_NODES=0.0.0.0:6390":                     "@@:6390",
		"A=0.0.0.0:6390":                                 "@@:6390",
		"A=:c2VjcmV0PQ==@cache:6379":                     "@@:6379",
		"A=app:/pa/ss@db:5432/shop":                      "@@:5432/shop",
		"KUBERNETES_REDIS_URL=redis://cache:6379":        "redis://@@:6379",
		`A={"cacheUrl":"cache"}`:                         `{"cacheUrl":"@@"}`,
		`A={"sentinels":[["a",26379],["b",26379]]}`:      `{"sentinels":[["@@",26379],["@@",26379]]}`,
		"REDIS_HOME=cache:6379":                          "@@:6379",
		"APP_SERVER=10.0.0.1:6379":                       "@@:6379",
		"LOCK_DIR=a:6379,b:6379":                         "@@:6379",
		"CACHE_SCHEME=cache.example:6380":                "@@:6380",
		`A={"home":"cache:6379"}`:                        `{"home":"@@:6379"}`,
		"A={'default': {'HOST': 'db'}}":                  "{'default': {'HOST': '@@'}}",
	} {
		name, _, _ := strings.Cut(variable, "=")
		want = strings.NewReplacer("@@@", "@"+nowhere, "@@", nowhere).Replace(want)
		if got := hiddenVariables([]string{variable}, nil)[name]; got != want {
			t.Errorf("%s: got %q, want %q", variable, got, want)
		}
	}
}

func TestHiddenVariables_Libpq(t *testing.T) {
	want := map[string]string{"PGHOSTADDR": "", "PGSERVICE": "", "PGHOST": nowhere}
	if diff := cmp.Diff(want, hiddenVariables([]string{"PGHOSTADDR=10.0.0.1", "PGSERVICE=staging"}, nil)); diff != "" {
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
		"PGSSLROOTCERT=/etc/ca.pem", "REDIS_SENTINEL_MASTER=mymaster", "FIXED=1", "DISPLAY=localhost:10.0",
		"LS_COLORS=rs=0:di=01;34:*.tar=01;31:", "SSH_CONNECTION=10.0.0.1 51234 10.0.0.2 22", "A=redis:7", "A=12:30",
		"A=2026-01-02T12:30:00Z", "A=1000:1000", "A=org.example:shop:1.2.3", "A=org.example:shop:2024.1", "A=shop.wsgi:app",
		"A=mssql:2019-latest", "A=registry.example:5000/shop:1.2", "APP_IMAGE=localhost:5000/shop", "A=/opt/server:/bin",
		"DOCKER_HOST=ssh://me@docker", "ALL_PROXY=socks5://proxy:1080", "http_proxy=proxy:3128", "GOPROXY=file:///go,off",
		"CARGO_INDEX=sparse+https://index.example:8443/", "REPOSITORY_URL=git@git.example:shop.git", "DEB_HOST_ARCH=arm64",
		"JAVA_TOOL_OPTIONS=-Xmx1g -Dhttps.proxyHost=127.0.0.1 -Dhttp.nonProxyHosts=localhost|a -Dserver.address=0.0.0.0",
		"JAVA_OPTS=-agentlib:jdwp=transport=dt_socket,server=y,address=localhost:5005", "NODE_OPTIONS=--inspect=[::1]:9229",
		"HOST=0.0.0.0", "LISTEN_ADDR=127.0.0.1:8080", "HTTP_ADDR=:8080", "GUNICORN_CMD_ARGS=--bind=0.0.0.0:8000",
		"DJANGO_ALLOWED_HOSTS=localhost,shop", "MAIL_FROM_ADDRESS=a@b.example", "EMAIL_HOST_USER=app", "LOGIN_URL=/login",
		"API_ADDR=:8080", "WEB_HOST=0.0.0.0", "GUNICORN_BIND=0.0.0.0:8000", "CELERY_BROKER_URL=memory://",
		"DJANGO_ADMIN_URL=admin/", "SWAGGER_URL=/docs/index.html", "WEBHOOK_ENDPOINT=/hooks/stripe.json",
		"GOPRIVATE=git.example:8443", "NIX_REMOTE=unix:///nix/socket", "CURL=curl -sS", "CURL_OPTS=-sS", "HOST_CC=gcc",
		"HOST_PWD=/home/me", "SIGNED_URL_TTL=15m", "GHOST_MODE=fast", "YARN_PROXY=proxy:3128", "CFLAGS=-O2 -DHOST=x86",
		"KUBERNETES_PORT=tcp://10.0.0.1:443", "TESTCONTAINERS_HOST_OVERRIDE=docker", "SHOP_LISTEN_ADDR=:8080",
		"APP_SERVER=puma", "RAILS_SERVER=puma", "LOCK_KEY=order:1234", "DB_HOST_TIMEOUT=5s", "REDIS_URL_SCHEME=rediss",
		"MAC_ADDRESS=02:42:ac:11:00:02", "JAVA_HOME=/usr/lib/jvm/java-17", "TOOL_VERSION=1:2024.1",
		"A=https://u:1234@a.example:8443/?host=b", `A={"url":"https://a.example:8443","host":null,"server":{"port":80}}`,
	}, nil); len(got) > 0 {
		t.Errorf("got %q, want nothing hidden", got)
	}
}

func TestHiddenVariables_AllowedHostBesideAnother(t *testing.T) {
	for _, variable := range []string{
		"A=redis://allowed:6379/0,redis://other:6379/0", "A=redis://u:p@other:6379,redis://u:p@allowed:6379",
		"A=postgres://allowed/shop?host=other", "A=other:6379,u:p@allowed:6379", "REDIS_NODES=allowed:6379;other:6379",
		"REDIS_NODES=allowed:6379/0,other:6379/0",
	} {
		name, _, _ := strings.Cut(variable, "=")
		got := hiddenVariables([]string{variable}, []string{"allowed"})[name]
		if got == "" || strings.Contains(got, "other") {
			t.Errorf("%s: got %q, want the other host hidden", variable, got)
		}
	}
}

func TestDeployment_Environ_AllowedHosts(t *testing.T) {
	s := &Deployment{private: t.TempDir()}
	t.Setenv("DOCKER_HOST", "tcp://docker:2375")
	want := map[string]string{}
	for i, value := range []string{"amqp://u:p@broker:5672/v", "broker:9092,[fd00::7]:9092", `{"host":"broker"}`} {
		want[fmt.Sprint("ALLOWED_", i)] = value
		t.Setenv(fmt.Sprint("ALLOWED_", i), value)
	}
	for i, value := range []string{"broker:6379,other:6379", "localhost:6379", "docker:6379", "broker.example:6379"} {
		want[fmt.Sprint("OTHER_", i)] = nowhere + ":6379"
		t.Setenv(fmt.Sprint("OTHER_", i), value)
	}
	if slices.Contains(s.environ(nil, project{}), "ALLOWED_0="+want["ALLOWED_0"]) {
		t.Error("an address has arrived before its host was allowed")
	}
	const line = "NO_PROXY=localhost,broker,fd00::7"
	if err := os.WriteFile(filepath.Join(s.private, sharedFile), []byte(line), 0o666); err != nil {
		t.Fatal(err)
	}
	environ := s.environ(nil, project{})
	for name, value := range want {
		if !slices.Contains(environ, name+"="+value) {
			t.Errorf("$%s is not %s", name, value)
		}
	}
}
