#!/bin/bash
# What an operator gives `cheops profile try`: series.sh ADDRESS NAME creates, fills, reads and drops a database.
set -e
run=(influx -host "${1%:*}" -port "${1#*:}")
"${run[@]}" -execute "CREATE DATABASE $2"
"${run[@]}" -database "$2" -execute 'INSERT sales,till=1 amount=3 1700000000000000000'
"${run[@]}" -database "$2" -execute 'SELECT * FROM sales'
"${run[@]}" -execute "DROP DATABASE $2"
