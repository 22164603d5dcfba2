#!/usr/bin/env bash
# Runs a command on the Kubernetes cluster that KUBECONFIG names. Without it, on one that exists only meanwhile:
# LABRYS_TEST_CLUSTER names a program with the commands `up MACHINES`, `inside COMMAND...`, `load IMAGE` and `down`.
[ -n "${KUBECONFIG:-}" ] || [ -z "${LABRYS_TEST_CLUSTER:-}" ] && exec "$@"

cluster() { timeout --kill-after 5 "$1" "$LABRYS_TEST_CLUSTER" "${@:2}" 9>&-; }
none() { echo "no Kubernetes cluster: $1" >&2; exit 1; }

# There is only one such cluster on a machine, so its program is locked. What it starts must not inherit the lock.
program=$(command -v "$LABRYS_TEST_CLUSTER") || none "there is no program $LABRYS_TEST_CLUSTER"
exec 9< "$program"
flock --wait 300 9 || none 'other tests have used it for 5 minutes'
# If one runs already, someone else needs it: use it, and leave it running.
if ! cluster 10 inside kubectl get nodes > /dev/null 2>&1; then
  trap 'cluster 90 down > /dev/null 2>&1' EXIT
  # Remove what a test run that was killed has left.
  cluster 90 down > /dev/null 2>&1
  cluster 180 up "${MACHINES:-1}" || none "\`$LABRYS_TEST_CLUSTER up\` failed"
fi
"$LABRYS_TEST_CLUSTER" inside "$@" 9>&-
