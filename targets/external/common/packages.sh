# Installs packages without starting a service. For the scripts `SYSTEM/install`, which include it with `.`.
# These functions print only to standard error: the output of such a script is the variables to set.

# needs PROGRAM FIX
needs() {
    command -v "$1" >/dev/null && return
    echo "\`$1\` is missing: $2, and run this again" >&2
    return 1
}

# from_debian PACKAGE...
from_debian() (
    missing=
    for package; do
        dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q 'ok installed' || missing="$missing $package"
    done
    [ -n "$missing" ] || exit 0
    needs apt-get "install your distribution's equivalent of$missing" || exit
    sudo=
    [ "$(id -u)" = 0 ] || sudo=sudo
    $sudo apt-get update -qq || exit
    $sudo env RUNLEVEL=1 DEBIAN_FRONTEND=noninteractive \
        apt-get -o DPkg::Lock::Timeout=600 install -y -qq --no-install-recommends $missing
) >&2

# from_conda_forge FOLDER PACKAGE==VERSION...
from_conda_forge() (
    needs micromamba "install it as the Mamba documentation describes" || exit
    action=create
    [ ! -d "$1/conda-meta" ] || action=install
    folder=$1
    shift
    micromamba "$action" -q -y -p "$folder" --override-channels -c conda-forge "$@"
) >&2

# from_pypi FOLDER PACKAGE==VERSION... Makes FOLDER/driver, a virtual environment of this machine's Python.
from_pypi() (
    driver=$1/driver
    shift
    needs python3 "install Python 3.10 or later" || exit
    [ -x "$driver/bin/pip" ] || python3 -m venv "$driver" || exit
    "$driver/bin/pip" install --quiet "$@"
) >&2

# from_maven FOLDER GROUP:ARTIFACT:VERSION... Makes FOLDER, with these jars and those that they depend on,
# except the artifacts that $excluded lists with commas.
from_maven() (
    folder=$1
    shift
    [ ! -d "$folder" ] || exit 0
    needs mvn "install Maven" || exit
    build=$folder.download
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
    mvn -B -q -f "$build/pom.xml" dependency:copy-dependencies -DoutputDirectory="$build/jars" \
        -DincludeScope=runtime "-DexcludeArtifactIds=${excluded:-}" || exit
    mv "$build/jars" "$folder" && rm -r "$build"
) >&2
