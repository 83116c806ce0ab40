package federation

import "time"

// ExpiryWarning is how long before a directory, a key or a certificate expires operators are warned.
const ExpiryWarning = 60 * 24 * time.Hour

// Validity returns the period by which the next version renews the directory. It is at least the default of 180 days,
// because a version that kept its predecessor's expiry has only the remainder of a period.
func (d *Directory) Validity() time.Duration {
	return max(180*24*time.Hour, d.Expires().Sub(d.Issued()))
}
