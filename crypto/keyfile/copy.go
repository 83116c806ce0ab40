package keyfile

// This file copies a ring to another node, for callers that know only the interface of these two methods.

// CopyOut is Backup under a random secret of KEKSize bytes.
func (r *Ring) CopyOut(secret []byte) ([]byte, error) {
	kek, err := RawKEK(secret)
	if err != nil {
		return nil, err
	}
	return r.Backup(kek)
}

// CopyIn is RestoreBackup for the result of CopyOut. It returns the IDs of the keys that it has added. It
// leaves out device keys that do not work here and returns an error for them, so a node can use all of its keys.
func (r *Ring) CopyIn(copied, secret []byte) ([]string, error) {
	kek, err := RawKEK(secret)
	if err != nil {
		return nil, err
	}
	restored, err := r.restoreKeys(copied, kek, true)
	return restored.Added, err
}
