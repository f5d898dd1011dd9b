package desc

import (
	"encoding/json"
	"testing"
)

func TestStoredGrant(t *testing.T) {
	for stored, want := range map[string]Privilege{
		`{"to":10,"by":10,"p":127}`:                   ClassicTablePrivileges | Maintain,
		`{"to":10,"by":10,"p":127,"nomaintain":true}`: ClassicTablePrivileges,
		`{"to":11,"by":10,"p":127}`:                   ClassicTablePrivileges,
		`{"to":11,"by":10,"p":16384}`:                 Maintain,
	} {
		var g Grant
		if err := json.Unmarshal([]byte(stored), &g); err != nil || g.Privileges != want {
			t.Errorf("%s read as %+v, %v", stored, g, err)
		}
		if again, err := json.Marshal(g); string(again) != stored {
			t.Errorf("%s written as %s, %v", stored, again, err)
		}
	}
}
