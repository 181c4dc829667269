# Sets $home to the user's Kafka, or else to the one that `install` has installed. $here is this folder.
. "$here/../common/folders.sh"
home=${KAFKA_HOME:-$(installed kafka)}
