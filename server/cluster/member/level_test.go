package member

import (
	"encoding/json"
	"testing"

	"datapunk/cluster/gossip"
	"datapunk/internal/clusterversion"
	"datapunk/internal/testsize"
)

// TestLevels upgrades three nodes, one after the other. What needs a level waits for the last of them.
func TestLevels(t *testing.T) {
	testsize.Slow(t)
	heard := func(text []byte) (f gossip.Facts) {
		if err := json.Unmarshal(text, &f); err != nil {
			t.Fatal(err)
		}
		return f
	}
	first := heard([]byte(`{"version":"0.1","sessions":0}`)) // as the first version with a cluster says it
	own, _ := json.Marshal((&Member{replica: replica{Options: Options{Host: idleHost{}}}}).facts())
	known := map[uint64]gossip.Facts{1: first, 2: first, 3: first}
	for id := uint64(1); id <= 3; id++ {
		if got := below(known, clusterversion.Relays); got != id {
			t.Errorf("node %d is below, want %d", got, id)
		}
		known[id] = heard(own)
	}
	known[4] = heard([]byte(`{"version":"9","level":99,"more":true}`))
	if got := below(known, clusterversion.Relays); got != 0 {
		t.Errorf("node %d is below after the upgrade", got)
	}
}

type idleHost struct{ Host }

func (idleHost) ComparedSettings() string { return "" }
func (idleHost) DiskTrouble() error       { return nil }
func (idleHost) Sessions() int            { return 0 }
