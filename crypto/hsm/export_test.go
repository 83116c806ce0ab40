package hsm

import "errors"

// SendRaw logs in and sends one request of any bytes.
func SendRaw(o Options, role Role, pin, request []byte) error {
	p := newPool(o, role, pin, 1)
	defer p.closeSessions()
	l, err := p.connect()
	if err != nil {
		return err
	}
	_, err = l.exchangeFrame(request, FrameMax)
	return errors.Join(err, l.c.Close())
}

// ForgetMACs makes a client treat its module as one of an earlier release.
func (c *Client) ForgetMACs() { c.hasMACs.Store(false) }
