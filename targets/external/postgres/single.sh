#!/bin/sh
# Runs a PostgreSQL node with its data in $1, listening on $2:$3, with default settings: fsync is
# on. More arguments are passed to the server. The first start creates the data directory and syncs
# all of it, so that a power failure can only take what the server itself has not synced.
set -eu
home=$1 ip=$2 port=$3
shift 3
data=$home/db
# The server in $PATH, or else Debian's newest.
server=$(command -v postgres || ls -d /usr/lib/postgresql/*/bin/postgres | sort -V | tail -n 1)
bin=$(dirname "$(readlink -f "$server")")
if [ ! -e "$home/made" ]; then
    rm -rf "$data"
    "$bin/initdb" -D "$data" -U postgres -A trust --no-locale -E UTF8 --no-sync ${INITDB_OPTIONS-} >/dev/null
    cat >>"$data/postgresql.conf" <<CONF
unix_socket_directories = ''
shared_buffers = 32MB
${POSTGRESQL_CONF-}
CONF
    echo "host all all all trust" >>"$data/pg_hba.conf"
    "$bin/initdb" -D "$data" --sync-only >/dev/null
    sync "$home"
    touch "$home/made"
    sync "$home/made" "$home"
fi
exec "$bin/postgres" -D "$data" -h "$ip" -p "$port" "$@"
