package datapunk

import (
	"strings"
	"testing"

	"datapunk/ext"
)

// TestStableOIDs pins the OIDs that databases have stored.
func TestStableOIDs(t *testing.T) {
	for i, name := range strings.Fields("nodes quorum_status health archive_status corruption segments jobs job_runs") {
		if v := ext.FindView(name); v == nil || int(v.OID) != 15010+4*i {
			t.Errorf("view %s is missing or has another OID", name)
		}
	}
	for i, name := range strings.Fields(`backup restore_table restore_database undrop activate take_over_archive check repair_index
		token remove_node drain undrain cancel_job run_job`) {
		if p := ext.FindProcedure(name); p == nil || int(p.OID) != 15500+i {
			t.Errorf("procedure %s is missing or has another OID", name)
		}
	}
}
