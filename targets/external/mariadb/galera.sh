#!/bin/sh
# Runs a node of a Galera cluster: galera.sh DATA NAME IP PORT ALL_IPS [SERVER OPTION...]
# $PROVIDER_OPTIONS has more options of Galera.
#
# n1 creates the cluster when it has never run. A node that has run before looks for its last
# position first, so that the others only send what it missed; if its data is damaged, they send all
# of theirs. A server that aborts is started again, as the distribution's service does. So is one that
# gives up, a few times: Galera ends a node that comes back with a new identity before the others have
# forgotten the old one ("Trying to add self addr").
set -eu
home=$1 name=$2 ip=$3 port=$4 all=$5
shift 5
data=$home/db
PATH=$PATH:/usr/sbin
# A server that starts deletes the temporary tables in its tmpdir, those of other servers too.
export TMPDIR="$home/tmp"
mkdir -p "$TMPDIR"

# The socket's path is relative to the data directory, because it may have only 107 bytes (unix(7)).
server() {
    mariadbd --no-defaults --datadir="$data" --socket=sock --pid-file="$data/pid" \
        --innodb-buffer-pool-size=64M --innodb-log-file-size=16M --wsrep-on=ON \
        --wsrep-provider=/usr/lib/galera/libgalera_smm.so "$@"
}

# As a member of the cluster.
member() {
    server --bind-address="$ip" --port="$port" --skip-name-resolve --binlog-format=ROW \
        --innodb-autoinc-lock-mode=2 --innodb-lock-wait-timeout=2 --wsrep-slave-threads=2 \
        --wsrep-cluster-name=danso --wsrep-cluster-address="gcomm://$all" \
        --wsrep-node-address="$ip" --wsrep-node-name="$name" --wsrep-sst-method=rsync \
        --wsrep-provider-options="gmcast.listen_addr=tcp://$ip:4567;evs.keepalive_period=PT0.5S;\
evs.suspect_timeout=PT2S;evs.inactive_timeout=PT4S;evs.install_timeout=PT4S;\
${PROVIDER_OPTIONS:-gcache.size=32M}" "$@"
}

found() {
    rm -rf "$data"
    mariadb-install-db --no-defaults --datadir="$data" --auth-root-authentication-method=normal \
        --skip-test-db --skip-name-resolve >/dev/null
    find "$data" -exec sync {} +
    cat >"$home/found.sql" <<SQL
CREATE USER IF NOT EXISTS danso@'%' IDENTIFIED BY 'danso';
GRANT ALL ON *.* TO danso@'%';
CREATE DATABASE IF NOT EXISTS test;
SQL
    touch "$home/made"
    sync "$home/made" "$home"
    member --wsrep-new-cluster --init-file="$home/found.sql" "$@"
}

again() {
    # Left by a transfer that was killed: its numbers are other processes' by now.
    rm -f "$data"/*.pid
    if [ ! -e "$data/ibdata1" ]; then
        # Another node's data comes before anything else.
        mkdir -p "$data"
        member "$@"
        return
    fi
    # With all options of a member: without some of them the server refuses to look.
    failed=0
    member "$@" --wsrep-recover --log-error="$home/recover.log" || failed=$?
    position=$(sed -n 's/.*WSREP: Recovered position: *//p' "$home/recover.log" | tail -n 1)
    if [ -z "$position" ]; then
        echo "galera.sh: no last position found, exit status $failed:" >&2
        cat "$home/recover.log" >&2
    else
        echo "galera.sh: last position $position" >&2
    fi
    rm -f "$home/recover.log"
    member ${position:+--wsrep-start-position="$position"} "$@"
}

ended=0
if [ "$name" = n1 ] && [ ! -e "$home/made" ]; then
    found "$@" || ended=$?
else
    again "$@" || ended=$?
fi
tries=0
while [ "$ended" -gt 128 ] || { [ "$ended" -ne 0 ] && [ "$tries" -lt 3 ]; }; do
    echo "galera.sh: the server ended with $ended" >&2
    [ "$ended" -gt 128 ] || tries=$((tries + 1))
    sleep 1
    ended=0
    again "$@" || ended=$?
done
exit "$ended"
