#!/bin/sh
# The entry point of the Redis image: gives the data to the user redis, and runs the server as that user.
set -eu

case ${1-} in -* | *.conf) set -- redis-server "$@" ;; esac
[ "$1" = redis-server ] || exec "$@"
if [ "$(id -u)" = 0 ]; then
    chown -R redis:redis .
    exec setpriv --reuid redis --regid redis --clear-groups "$0" "$@"
fi
# Debian's build accepts only local clients by default.
exec "$@" --protected-mode no
