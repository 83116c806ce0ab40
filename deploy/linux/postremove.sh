#!/bin/sh
# User, configuration, keys and data stay, also at a purge.
if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi
