# Where the systems are installed. For the scripts of the tests, which include it with `.`.

# The folder into which this user installs, with a folder for each system.
prefix=/opt/danso-external
[ "$(id -u)" = 0 ] || prefix=${HOME:-}/.cache/danso-external
prefix=${DANSO_EXTERNAL:-$prefix}

# installed SYSTEM prints its folder: this user's, or else the one that root has installed.
installed() {
    if [ -z "${DANSO_EXTERNAL:-}" ] && [ ! -d "$prefix/$1" ] && [ -d "/opt/danso-external/$1" ]; then
        echo "/opt/danso-external/$1"
    else
        echo "$prefix/$1"
    fi
}

# prefer_java_17 puts that version first in $PATH, if it is in $JAVA_HOME or /usr/lib/jvm.
prefer_java_17() {
    for jvm in "${JAVA_HOME:-}" /usr/lib/jvm/*; do
        if grep -qs '^JAVA_VERSION="17' "$jvm/release"; then
            PATH=$jvm/bin:$PATH
            return
        fi
    done
}
