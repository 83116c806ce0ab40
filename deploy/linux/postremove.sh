#!/bin/sh
# The users, the configuration, the keys and the data are kept, even when the package is purged.
if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi
