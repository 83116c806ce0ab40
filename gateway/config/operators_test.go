package config_test

import (
	"fmt"
	"strings"
	"testing"

	"gongji/gateway/config"
)

func TestTokenSettingsNeedAnEffect(t *testing.T) {
	t.Parallel()
	for _, o := range []config.Operators{{CRLFile: "crl"}, {RequireCertificates: true}, {None: true, CAFile: "ca"}} {
		c := config.Default()
		c.Operators = o
		if err := c.Validate(); !strings.Contains(fmt.Sprint(err), "operators.ca_file") {
			t.Errorf("%+v: %v", o, err)
		}
	}
}
