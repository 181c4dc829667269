# A client of the workload unique-ids that needs no server. Each id begins with $PREFIX, if it is
# set. The requests are appended to $REQUESTS, if it is set.
count=0
while read -r line; do
    [ -z "$REQUESTS" ] || echo "$line" >>"$REQUESTS"
    count=$((count + 1))
    op=${line#*\"op\":}
    echo "{\"op\":${op%%[!0-9]*},\"type\":\"ok\",\"value\":\"$PREFIX $$ $count\"}"
done
