# Defines the deb and rpm packages. deploy/build fills dist/stage and sets the variables.
name: gongji-gateway
version: ${VERSION}
arch: ${ARCH}
maintainer: ${MAINTAINER}
section: net
license: Apache-2.0
description: |-
  Medical-insurance payments between regions
  Contains the gateway node, the commands for operators, a key module for
  GM/T 0018 devices, and a local testnet.
contents:
  - {src: dist/stage/bin/*, dst: /usr/bin/}
  - {src: dist/stage/lib/systemd/system/*, dst: /usr/lib/systemd/system/}
  - {src: dist/stage/share/man/man1/*, dst: /usr/share/man/man1/}
  - {src: dist/stage/share/bash-completion/completions/*, dst: /usr/share/bash-completion/completions/}
  - {src: dist/stage/share/zsh/site-functions/*, dst: /usr/share/zsh/vendor-completions/, packager: deb}
  - {src: dist/stage/share/zsh/site-functions/*, dst: /usr/share/zsh/site-functions/, packager: rpm}
  - {src: dist/stage/share/doc/gongji-gateway, dst: /usr/share/doc/gongji-gateway, type: tree}
  - {src: dist/stage/share/gongji-gateway, dst: /usr/share/gongji-gateway, type: tree}
scripts:
  postinstall: deploy/linux/postinstall.sh
  preremove: deploy/linux/preremove.sh
  postremove: deploy/linux/postremove.sh
overrides:
  deb: {depends: [passwd], recommends: [ca-certificates]}
  rpm: {depends: [/usr/sbin/useradd]}
# Every version of dpkg and rpm can read gzip. The highest level takes several times as long and saves little space.
deb:
  compression: gzip:2
rpm:
  compression: gzip:2
  buildhost: localhost
