# shellcheck shell=sh
# check.sh FLAG...: the check of a pod without a sidecar. Like `syzygy run`, it fails only if the release is known to be incompatible.
syzygy wait --pre-deploy --fail-on-incompatible "$@"
case $?:$SYZYGY_ALLOW_INCOMPATIBLE in
  0:*) ;;
  65:true) echo "starting despite this (SYZYGY_ALLOW_INCOMPATIBLE)" ;;
  65:*) exit 65 ;;
  *) echo "starting without a check of the schema" ;;
esac
