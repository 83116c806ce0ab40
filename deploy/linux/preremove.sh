#!/bin/sh
# This runs at an upgrade too. For a removal dpkg says "remove", and rpm that 0 versions remain.
set -e
case "$1" in
  remove | 0) if [ -d /run/systemd/system ]; then systemctl disable --now gongji-gateway.service; fi ;;
esac
