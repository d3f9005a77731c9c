# shellcheck shell=bash
# application.sh RELEASE NAME OTHER: the application of ledger.py. NAME is the column that identifies an order, and OTHER is one more.
# Twice a second, it writes an order and reads the newest one, and sends each answer or error to the ledger. Its probe does not query the table.
set -eu
busybox httpd -p 8080 -h /www
exec >/dev/tcp/ledger.example.com/9000 2>&1
echo "started|$HOSTNAME|$1"
exec 3> >(exec psql -XAtq postgresql://orders_app@db.example.com/orders)
client=$! stopping='' count=0
trap 'stopping=1' TERM
while [ -z "$stopping" ]; do
  echo "INSERT INTO orders ($2, $3) VALUES ('$HOSTNAME $((++count))', 'x') RETURNING 'written', id, $2;" >&3
  echo "SELECT 'read', id, $2 FROM orders ORDER BY id DESC LIMIT 1;" >&3
  sleep 0.5
done
exec 3>&-
wait "$client"
