# client.sh ADDRESS REQUEST: the `shell` client of the oracle's system.
exec 3<>"/dev/tcp/${1%:*}/${1##*:}" || exit 1
echo "$2" >&3
read -r status body <&3
case $status in
200) echo "$body" ;;
*) exit 1 ;;
esac
