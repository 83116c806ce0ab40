#!/bin/sh
# This script also runs during an upgrade. For a removal, dpkg passes "remove" and rpm passes 0 (remaining versions).
set -e
case "$1" in
  remove | 0) if [ -d /run/systemd/system ]; then systemctl disable --now gongji-gateway.service gongji-sdf.service; fi ;;
esac
