# Installs packages without starting or enabling a service. For the scripts `SYSTEM/install`, which include it with `.`.
# These functions print only to standard error: the output of such a script is the variables to set.

# The lock files of the script that includes this file. `ci/external/lock` writes them.
locks=$(cd "$(dirname "$0")" && pwd)/locks

# needs PROGRAM FIX
needs() {
    command -v "$1" >/dev/null && return
    echo "\`$1\` is missing: $2, and run this again" >&2
    return 1
}

# has_equivalent PACKAGE: whether a machine without dpkg has what the tests use of this Debian package.
has_equivalent() (
    PATH=$PATH:/usr/sbin
    case $1 in
        python3-grpcio) python3 -c "import grpc" ;;
        python3-*) python3 -c "import ${1#python3-}" ;;
        default-jre-headless) command -v java ;;
        etcd-client) command -v etcdctl ;;
        etcd-server) command -v etcd ;;
        galera-4) test -f /usr/lib/galera/libgalera_smm.so ;;
        mariadb-client) command -v mariadb ;;
        mariadb-server) command -v mariadbd ;;
        openssh-client) command -v ssh ;;
        openssh-server) command -v sshd ;;
        postgresql) command -v postgres ;;
        postgresql-client) command -v psql ;;
        redis-tools) command -v redis-cli ;;
        uidmap) command -v newuidmap ;;
        zookeeper) test -f /usr/share/java/zookeeper.jar ;;
        *) command -v "$1" ;;
    esac
) >/dev/null 2>&1

# from_debian PACKAGE... $common names the folder of this file.
from_debian() (
    missing=
    for package; do
        if command -v apt-get >/dev/null; then
            dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q 'ok installed'
        else
            has_equivalent "$package"
        fi || missing="$missing $package"
    done
    [ -n "$missing" ] || exit 0
    needs apt-get "install your distribution's equivalent of$missing" || exit
    sudo=
    [ "$(id -u)" = 0 ] || sudo=sudo
    $sudo "$common/apt-install" $missing
) >&2

# lock_file KIND PIN... prints the path of the file with the versions and hashes of these packages and their
# dependencies. Its name contains the pins, so a changed pin never uses an outdated file.
lock_file() (
    kind=$1
    shift
    echo "$locks/$(echo "$*" | sed -E 's/[^ :]+:([^ :]+):/\1-/g; s/=+/-/g; s/ /+/g').$kind"
)

# is_locked FILE
is_locked() {
    [ -f "$1" ] && return
    echo "warning: there is no lock file ${1##*/}, so dependencies are neither pinned nor compared with known hashes" >&2
    return 1
}

# from_conda_forge FOLDER PACKAGE==VERSION...
from_conda_forge() (
    folder=$1
    shift
    lock=$(lock_file "conda-$(uname -m)" "$@")
    ! cmp -s "$lock" "$folder/conda-meta/danso-lock" || exit 0
    needs micromamba "install it as the Mamba documentation describes" || exit
    action=create
    [ ! -d "$folder/conda-meta" ] || action=install
    rm -f "$folder/conda-meta/danso-lock"
    if is_locked "$lock"; then
        # Each line is a package specification.
        set -f
        set -- $(cat "$lock")
    fi
    micromamba "$action" -q -y -p "$folder" --override-channels -c conda-forge "$@" || exit
    [ ! -f "$lock" ] || cp "$lock" "$folder/conda-meta/danso-lock"
) >&2

# from_pypi FOLDER PACKAGE==VERSION... Makes FOLDER/driver, a virtual environment of this machine's Python.
# If a package has no build for that version yet, it uses the Python of the distribution.
from_pypi() (
    driver=$1/driver
    shift
    needs python3 "install Python 3.10 or later" || exit
    [ -x "$driver/bin/pip" ] || python3 -m venv "$driver" || exit
    lock=$(lock_file pypi "$@")
    if is_locked "$lock"; then set -- --require-hashes --requirement "$lock"; fi
    "$driver/bin/pip" install --quiet "$@" && exit
    [ -x /usr/bin/python3 ] && [ "$(/usr/bin/python3 -V)" != "$("$driver/bin/python3" -V)" ] || exit 1
    echo "trying again with $(/usr/bin/python3 -V)"
    /usr/bin/python3 -c 'import ensurepip' 2>/dev/null || from_debian python3-venv || exit
    /usr/bin/python3 -m venv --clear "$driver" && "$driver/bin/pip" install --quiet "$@"
) >&2

# from_maven FOLDER GROUP:ARTIFACT:VERSION... Makes FOLDER, with these jars and those that they depend on,
# except the artifacts that $excluded lists with commas. It replaces a folder that was made for other jars.
from_maven() (
    folder=$1
    shift
    pins="$* without ${excluded:-nothing}"
    [ "$(cat "$folder/.pins" 2>/dev/null)" != "$pins" ] || exit 0
    needs mvn "install Maven" || exit
    build=$folder.download
    rm -rf "$build"
    mkdir -p "$build" || exit
    {
        echo '<project><modelVersion>4.0.0</modelVersion><groupId>danso</groupId>'
        echo '<artifactId>system</artifactId><version>1</version><dependencies>'
        for jar; do
            artifact=${jar#*:}
            echo "<dependency><groupId>${jar%%:*}</groupId><artifactId>${artifact%%:*}</artifactId>"
            echo "<version>${artifact#*:}</version></dependency>"
        done
        echo '</dependencies></project>'
    } >"$build/pom.xml"
    mvn -B -q --strict-checksums -f "$build/pom.xml" dependency:copy-dependencies -DoutputDirectory="$build/jars" \
        -DincludeScope=runtime "-DexcludeArtifactIds=${excluded:-}" || exit
    lock=$(lock_file maven "$@")
    # Which jars Maven selects can depend on the machine.
    if is_locked "$lock"; then (cd "$build/jars" && sha256sum --check --quiet --ignore-missing "$lock") || exit; fi
    echo "$pins" >"$build/jars/.pins"
    rm -rf "$folder"
    mv "$build/jars" "$folder" && rm -r "$build"
) >&2

# go_module MODULE@VERSION FIELD downloads a module, and prints this field of `go mod download -json`.
go_module() (
    needs go "install Go" || exit
    # Outside any other module, whose files Go would change.
    cd / && go mod download "$1" && go mod download -json "$1" | sed -n "s/.*\"$2\": \"\(.*\)\".*/\1/p" | grep .
)

# from_go FOLDER MODULE@VERSION PACKAGE. Compiles the program in the module's folder PACKAGE into FOLDER/bin.
# The lock file has the hash of the module, and the module's own go.sum has those of its dependencies.
from_go() (
    [ "$(cat "$1/bin/.pins" 2>/dev/null)" != "$2 $3" ] || exit 0
    sum=$(go_module "$2" Sum) || exit
    lock=$(lock_file gosum "${2##*/}")
    if is_locked "$lock" && [ "$sum" != "$(cat "$lock")" ]; then
        echo "$2 has the hash '$sum', which differs from the one in $lock"
        exit 1
    fi
    sources=$(go_module "$2" Dir) || exit
    mkdir -p "$1/bin" && bin=$(cd "$1/bin" && pwd) || exit
    echo "compiling $2, which takes some minutes"
    cd "$sources" && CGO_ENABLED=0 GOWORK=off go build -mod=readonly -ldflags=-s -o "$bin/" "$3" || exit
    echo "$2 $3" >"$bin/.pins"
) >&2
