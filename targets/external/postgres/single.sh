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
    # The runs of a hunt share a copy for each node.
    copy=${DANSO_INITIAL_DATA:+$DANSO_INITIAL_DATA/$(echo "${data##*/nodes/} $bin ${INITDB_OPTIONS-} ${TZ-}" | cksum | tr ' ' -)}
    if [ -r "$copy" ]; then
        cp -Rp "$copy" "$data"
    else
        "$bin/initdb" -D "$data" -U postgres -A trust --no-locale -E UTF8 --no-sync ${INITDB_OPTIONS-} >/dev/null
        if [ -w "${DANSO_INITIAL_DATA-}" ]; then
            new=$(mktemp -d "$copy.XXXXXX")
            # Another run may have been faster.
            cp -RpT "$data" "$new" && mv -T "$new" "$copy" 2>/dev/null || rm -rf "$new"
        fi
    fi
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
