package outbound

import (
	"testing"
)

// FuzzAllowList checks that each entry is either a name or a network.
func FuzzAllowList(f *testing.F) {
	f.Add("*.example.com:443, 192.0.2.0/24, [2001:db8::1]:80 *")
	f.Fuzz(func(t *testing.T, text string) {
		list, _ := ParseAllowList(text)
		for _, e := range list {
			if (e.name != "") == e.network.IsValid() {
				t.Errorf("entry %+v", e)
			}
		}
	})
}
