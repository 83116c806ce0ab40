package config

// This file has the rules of peers for members that are added while a region runs: each must fit into a configuration.

import (
	"net"
	"regexp"
)

// MembersMax is how many nodes a region may have.
const MembersMax = peersMax

var dialForm = regexp.MustCompile(`^[][A-Za-z0-9._:%-]{1,255}:[1-9]\d*$`)

// IsDialable says whether id and address are such that other nodes can name and dial the peer.
func (p Peer) IsDialable() bool {
	host, _, _ := net.SplitHostPort(p.Addr)
	return nameForm.MatchString(p.ID) && isHostPort(p.Addr) && dialForm.MatchString(p.Addr) &&
		!net.ParseIP(host).IsUnspecified()
}
