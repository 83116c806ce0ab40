package national_test

import (
	"slices"
	"testing"

	"gongji/gateway/internal/formats/national"
)

func TestParseSwitches(t *testing.T) {
	t.Parallel()
	all, err := national.ParseSwitches([]string{"empty_lists", national.SwitchAll})
	if err != nil || !slices.Equal(all.Names(), national.SwitchNames()) {
		t.Errorf("all: %q, %v", all.Names(), err)
	}
	if _, err = national.ParseSwitches([]string{"empty"}); err == nil {
		t.Error("an unknown switch is accepted")
	}
}

func TestSignEmptyObjects(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ data, without, with string }{
		{`{}`, `key=s`, `data={}&key=s`},
		{`{"a":"","b":null,"c":[]}`, `key=s`, `data={}&key=s`},
		{`{"a":{"b":""},"c":[""],"d":[{}],"e":1}`, `data={"e":"1"}&key=s`, `data={"a":{},"c":[],"d":[{}],"e":"1"}&key=s`},
	} {
		data, err := national.ParseObject([]byte(c.data))
		if err != nil {
			t.Fatal(err)
		}
		for on, want := range map[national.Switches]string{0: c.without, national.EmptyObjects: c.with} {
			d := national.Dialect{Scalars: national.ScalarsStrings, Switches: on}
			if got := string(national.SignString(national.Object{"data": data}, "s", d)); got != want {
				t.Errorf("%s with %q: got %s, want %s", c.data, on.Names(), got, want)
			}
		}
	}
}

func TestTimestampDateTime(t *testing.T) {
	t.Parallel()
	const text = "2026-01-01 08:00:00"
	at, err := national.TimestampDateTime.Parse(text)
	if err != nil || at.Unix() != 1767225600 || national.TimestampDateTime.Format(at) != text {
		t.Errorf("%v, %v", at, err)
	}
}
