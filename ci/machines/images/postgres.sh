#!/bin/sh
# The entry point of the PostgreSQL image: gives the data to the user postgres, creates the database
# at the first start, and runs the server as that user.
set -eu

case ${1-} in -*) set -- postgres "$@" ;; esac
[ "$1" = postgres ] || exec "$@"
mkdir -p "$PGDATA"
if [ "$(id -u)" = 0 ]; then
    chown -R postgres:postgres "$PGDATA" /run/postgresql
    exec setpriv --reuid postgres --regid postgres --init-groups "$0" "$@"
fi
chmod 700 "$PGDATA"
[ ! -s "$PGDATA/PG_VERSION" ] || exec "$@"

owner=${POSTGRES_USER:-postgres}
database=${POSTGRES_DB:-$owner}
method=${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}
if [ -z "${POSTGRES_PASSWORD-}" ] && [ "$method" != trust ]; then
    echo "set POSTGRES_PASSWORD, or POSTGRES_HOST_AUTH_METHOD=trust" >&2
    exit 1
fi
password=$(mktemp)
printf '%s\n' "${POSTGRES_PASSWORD:-unused}" >"$password"
# shellcheck disable=SC2086 # The variable has several arguments.
initdb --username "$owner" --pwfile "$password" --auth trust --encoding UTF8 --no-locale ${POSTGRES_INITDB_ARGS-}
rm "$password"
echo "host all all all $method" >>"$PGDATA/pg_hba.conf"
echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
sync "$PGDATA/pg_hba.conf" "$PGDATA/postgresql.conf"

# During the setup, the server accepts only connections to its Unix socket.
pg_ctl start --wait --options "-c listen_addresses="
sql() { psql --no-psqlrc --set ON_ERROR_STOP=1 --username "$owner" "$@"; }
if [ "$database" != postgres ]; then
    echo 'CREATE DATABASE :"name"' | sql --dbname postgres --set name="$database"
fi
for file in /docker-entrypoint-initdb.d/*; do
    case $file in
        *.sql) sql --dbname "$database" --file "$file" ;;
        *.sh) sh "$file" ;;
    esac
done
pg_ctl stop --wait --mode fast
exec "$@"
