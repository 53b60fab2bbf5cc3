# The stack for those who prefer "docker compose up": a Redis primary with one
# replica, three Sentinels, and a ledger.
#
#   docker compose -f env/compose.yaml up -d
#   lockcost run --master-name mymaster \
#       --sentinel 127.0.0.1:26379,127.0.0.1:26380,127.0.0.1:26381 \
#       --ledger 'mysql://lockcost:lockcost@127.0.0.1:3306/lockcost'
#   docker compose -f env/compose.yaml down -v
#
# The servers use the host's network and listen on 127.0.0.1 only. That is why
# the ledger's user, password and database can all be "lockcost". docker-compose
# 1.29 works too.
#
# Without a host network (Docker Desktop), all servers share the network of one
# more service, which publishes their ports on 127.0.0.1. So the addresses that
# Sentinels announce are right inside and outside. This adds latency.
#
#   export LOCKCOST_NETWORK_MODE=service:network COMPOSE_PROFILES=network
#
# Variables and their defaults:
#   LOCKCOST_REDIS_IMAGE=redis:7.2     or a later one, Valkey's, or a Debian image with either
#   LOCKCOST_LEDGER_IMAGE=mysql:8.4    or a later one, MariaDB's, or a Debian image with either
#   LOCKCOST_PRIMARY_PORT=6379  LOCKCOST_REPLICA_PORT=6380  LOCKCOST_LEDGER_PORT=3306
#   LOCKCOST_SENTINEL_1_PORT=26379  LOCKCOST_SENTINEL_2_PORT=26380  LOCKCOST_SENTINEL_3_PORT=26381
#
# If you cannot reach a registry, env/container/image/build makes an image for
# both: localhost/lockcost:bookworm. Each server keeps its configuration in an
# anonymous volume, so run "down -v" before you change a variable.

x-redis: &redis
  image: ${LOCKCOST_REDIS_IMAGE:-redis:7.2}
  network_mode: ${LOCKCOST_NETWORK_MODE:-host}
  environment:
    NETWORK_MODE: ${LOCKCOST_NETWORK_MODE:-host}
    PRIMARY: ${LOCKCOST_PRIMARY_PORT:-6379}
    REPLICA: ${LOCKCOST_REPLICA_PORT:-6380}
    SENTINELS: ${LOCKCOST_SENTINEL_1_PORT:-26379} ${LOCKCOST_SENTINEL_2_PORT:-26380} ${LOCKCOST_SENTINEL_3_PORT:-26381}
  volumes: [/var/lib/lockcost]
  cap_drop: [ALL]
  # The first argument is the server's first role, the second is its port.
  entrypoint:
    - sh
    - -euc
    - |
      role=$$0 port=$$1
      cd /var/lib/lockcost
      server=$$(command -v redis-server || command -v valkey-server) ||
        { echo "This image has neither redis-server nor valkey-server." >&2; exit 127; }
      case $$NETWORK_MODE in
      host) listen="--bind 127.0.0.1" ;;
      *) listen="--bind 0.0.0.0 --protected-mode no" ;;
      esac

      # Sentinels get the whole topology in their file, because discovering each
      # other takes them 10 s. Each one's id is its port.
      sentinel_file() {
        id=$$(printf %040d "$$port")
        echo "sentinel myid $$id"
        echo "sentinel monitor mymaster 127.0.0.1 $$PRIMARY 2"
        echo "sentinel down-after-milliseconds mymaster 5000"
        echo "sentinel failover-timeout mymaster 60000"
        echo "sentinel known-replica mymaster 127.0.0.1 $$REPLICA"
        for other in $$SENTINELS; do
          [ "$$other" = "$$port" ] ||
            echo "sentinel known-sentinel mymaster 127.0.0.1 $$other $$(printf %040d "$$other")"
        done
      }
      redis_file() {
        echo "repl-diskless-sync-delay 0"
        [ "$$role" = primary ] || echo "replicaof 127.0.0.1 $$PRIMARY"
      }

      # Sentinels rewrite these files, and make Redis rewrite its own.
      file=$$role.conf
      [ -e "$$file" ] || { case $$role in sentinel) sentinel_file ;; *) redis_file ;; esac; } >"$$file"
      [ "$$role" != sentinel ] || exec "$$server" "$$file" --sentinel --port "$$port" $$listen

      # A server that was down during a failover comes back as a replica.
      follow=
      for sentinel in $$SENTINELS; do
        now=$$("$${server%server}cli" -p "$$sentinel" sentinel get-master-addr-by-name mymaster 2>/dev/null | sed -n 2p) || :
        case $$now in
        "" | *[!0-9]*) continue ;;
        "$$port") follow="--replicaof no one" ;;
        *) follow="--replicaof 127.0.0.1 $$now" ;;
        esac
        break
      done
      exec "$$server" "$$file" --port "$$port" $$listen $$follow

services:
  primary:
    <<: *redis
    command: [primary, "${LOCKCOST_PRIMARY_PORT:-6379}"]
  replica:
    <<: *redis
    command: [replica, "${LOCKCOST_REPLICA_PORT:-6380}"]
    depends_on: [primary]
  sentinel-1:
    <<: *redis
    command: [sentinel, "${LOCKCOST_SENTINEL_1_PORT:-26379}"]
    depends_on: [replica]
  sentinel-2:
    <<: *redis
    command: [sentinel, "${LOCKCOST_SENTINEL_2_PORT:-26380}"]
    depends_on: [replica]
  sentinel-3:
    <<: *redis
    command: [sentinel, "${LOCKCOST_SENTINEL_3_PORT:-26381}"]
    depends_on: [replica]

  ledger:
    image: ${LOCKCOST_LEDGER_IMAGE:-mysql:8.4}
    network_mode: ${LOCKCOST_NETWORK_MODE:-host}
    environment:
      NETWORK_MODE: ${LOCKCOST_NETWORK_MODE:-host}
      MYSQL_DATABASE: lockcost
      MYSQL_USER: lockcost
      MYSQL_PASSWORD: lockcost
      MYSQL_RANDOM_ROOT_PASSWORD: "yes"
    volumes: [/var/lib/mysql]
    command: ["${LOCKCOST_LEDGER_PORT:-3306}"]
    # The ledger keeps its default durability.
    entrypoint:
      - sh
      - -euc
      - |
        server=$$(command -v mariadbd || command -v mysqld) ||
          { echo "This image has neither mariadbd nor mysqld." >&2; exit 127; }
        case $$NETWORK_MODE in
        host) address=127.0.0.1 ;;
        *) address=0.0.0.0 ;;
        esac
        listen="--bind-address=$$address --port=$$0 --skip-name-resolve --max-connections=2000"
        case $$server in *mysqld) listen="$$listen --mysqlx=OFF" ;; esac
        ! command -v docker-entrypoint.sh >/dev/null || exec docker-entrypoint.sh "$${server##*/}" $$listen

        # An image with only Debian's server has no system tables yet.
        user=nobody home=/var/lib/mysql
        data=$$home/data
        where="--no-defaults --user=$$user --tmpdir=$$home --secure-file-priv=$$home"
        chown "$$user" "$$home"

        maria_tables() {
          share=$$("$$server" --no-defaults --verbose --help 2>/dev/null | sed -n 's/^character-sets-dir *//p')
          share=$${share%/charsets*}
          printf '%s\n' "CREATE DATABASE mysql;" "USE mysql;" "SET @auth_root_socket=NULL;"
          for tables in system_tables performance_tables system_tables_data; do
            cat "$$share/mariadb_$$tables.sql" 2>/dev/null || cat "$$share/mysql_$$tables.sql"
          done
          echo "DELETE FROM global_priv WHERE User <> 'mariadb.sys';"
          echo "DELETE FROM proxies_priv;"
        }
        if [ ! -d "$$data" ]; then
          rm -rf "$$data.new"
          case $$server in
          *mariadbd)
            mkdir "$$data.new"
            chown "$$user" "$$data.new"
            maria_tables >"$$home/tables.sql"
            "$$server" $$where --datadir="$$data.new" --bootstrap --log-warnings=0 --enforce-storage-engine= \
              --max-allowed-packet=8M <"$$home/tables.sql" ;;
          *) "$$server" $$where --datadir="$$data.new" --initialize-insecure ;;
          esac
          mv "$$data.new" "$$data"
        fi
        cat >"$$home/init.sql" <<END
        CREATE DATABASE IF NOT EXISTS $$MYSQL_DATABASE;
        CREATE USER IF NOT EXISTS '$$MYSQL_USER'@'%' IDENTIFIED BY '$$MYSQL_PASSWORD';
        GRANT ALL ON $$MYSQL_DATABASE.* TO '$$MYSQL_USER'@'%';
        DROP USER IF EXISTS root@localhost;
        END
        exec "$$server" $$where --datadir="$$data" --socket="$$home/ledger.sock" --pid-file="$$home/ledger.pid" \
          --init-file="$$home/init.sql" $$listen

  network:
    profiles: [network]
    image: ${LOCKCOST_REDIS_IMAGE:-redis:7.2}
    entrypoint: [sleep, infinity]
    stop_signal: SIGKILL
    ports:
      - "127.0.0.1:${LOCKCOST_PRIMARY_PORT:-6379}:${LOCKCOST_PRIMARY_PORT:-6379}"
      - "127.0.0.1:${LOCKCOST_REPLICA_PORT:-6380}:${LOCKCOST_REPLICA_PORT:-6380}"
      - "127.0.0.1:${LOCKCOST_SENTINEL_1_PORT:-26379}:${LOCKCOST_SENTINEL_1_PORT:-26379}"
      - "127.0.0.1:${LOCKCOST_SENTINEL_2_PORT:-26380}:${LOCKCOST_SENTINEL_2_PORT:-26380}"
      - "127.0.0.1:${LOCKCOST_SENTINEL_3_PORT:-26381}:${LOCKCOST_SENTINEL_3_PORT:-26381}"
      - "127.0.0.1:${LOCKCOST_LEDGER_PORT:-3306}:${LOCKCOST_LEDGER_PORT:-3306}"
