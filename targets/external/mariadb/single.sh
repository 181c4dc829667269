#!/bin/sh
# Runs a MariaDB node with its data in $1, listening on $2:$3; more arguments are the server's.
# Every commit is synced, as is usual. The data is made when there is none.
set -eu
data=$1/db ip=$2 port=$3
# A server that starts deletes the temporary tables in its tmpdir, those of other servers too.
export TMPDIR="$1/tmp"
mkdir -p "$TMPDIR"
shift 3
if [ ! -e "${data%/db}/made" ]; then
    rm -rf "$data"
    # The runs of a hunt share a copy for each node.
    copy=${DANSO_INITIAL_DATA:+$DANSO_INITIAL_DATA/$(echo "${data##*/nodes/} $(command -v mariadb-install-db)" | cksum | tr ' ' -)}
    if [ -r "$copy" ]; then
        cp -Rp "$copy" "$data"
    else
        mariadb-install-db --no-defaults --datadir="$data" --auth-root-authentication-method=normal \
            --skip-test-db --skip-name-resolve >/dev/null
        if [ -w "${DANSO_INITIAL_DATA-}" ]; then
            new=$(mktemp -d "$copy.XXXXXX")
            # Another run may have been faster.
            cp -RpT "$data" "$new" && mv -T "$new" "$copy" 2>/dev/null || rm -rf "$new"
        fi
    fi
    # A power failure is to take only what the server itself has not synced.
    find "$data" -exec sync {} +
    touch "${data%/db}/made"
    sync "${data%/db}/made" "${data%/db}"
fi
cat >"${data%/db}/init.sql" <<SQL
CREATE USER IF NOT EXISTS danso@'%' IDENTIFIED BY 'danso';
GRANT ALL ON *.* TO danso@'%';
CREATE DATABASE IF NOT EXISTS test;
SQL
PATH=$PATH:/usr/sbin
# The socket's path is relative to the data directory, because it may have only 107 bytes (unix(7)).
exec mariadbd --no-defaults --datadir="$data" --socket=sock --pid-file="$data/pid" \
    --bind-address="$ip" --port="$port" --init-file="${data%/db}/init.sql" --skip-name-resolve \
    --innodb-buffer-pool-size=64M --innodb-log-file-size=16M --innodb-lock-wait-timeout=2 "$@"
