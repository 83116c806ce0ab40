package federation

// This file has shortcuts that avoid decoding a directory, which is slow if it has hundreds of members.

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"io"
	"strconv"
)

// PeekVersion returns the version that a signed directory claims, or 0 if it has none. It reads only the beginning and
// verifies nothing. Use it only to skip a directory, or to decide which one to verify first.
func PeekVersion(signed []byte) uint64 {
	body, ok := bytes.CutPrefix(bytes.TrimSpace(signed), []byte(`{"directory":"`))
	if !ok {
		return 0
	}
	var head [len(`{"version":18446744073709551615,`)]byte
	n, _ := io.ReadFull(flate.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewReader(body))), head[:])
	rest, ok := bytes.CutPrefix(head[:n], []byte(`{"version":`))
	digits, _, _ := bytes.Cut(rest, []byte(","))
	version, err := strconv.ParseUint(string(digits), 10, 64)
	if !ok || err != nil {
		return 0
	}
	return version
}

// DirectoryOfKey returns an excerpt of a directory version that lists only one key. It is for VerifyProof and
// VerifyHeader, by a caller that has stored the key from that version. It has no signed bytes, digest or dates.
func DirectoryOfKey(version uint64, r Region, k Key) *Directory {
	d := &Directory{data: DirectoryData{Version: version, Members: []Member{{Code: r, Keys: []Key{k}}}}}
	d.members = map[Region]memberIndex{r: {member: &d.data.Members[0], keys: map[string]Key{k.ID: k}}}
	return d
}
