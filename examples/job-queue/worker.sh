#!/bin/bash
# A worker for a list in Redis, whose URL is the argument. It removes a job before it has run it.
while true; do
  url=$(redis-cli -u "$1" brpop jobs 0 | tail -n 1)
  if [[ $url == http* ]]; then curl --silent --fail "$url" || redis-cli -u "$1" lpush jobs "$url"; else sleep 0.1; fi
done
