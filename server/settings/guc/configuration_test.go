package guc

import (
	"maps"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/types/datetime"
)

// TestConfigure has what PostgreSQL says of settings on its command line.
func TestConfigure(t *testing.T) {
	testsize.Slow(t)
	c, err := Configure(map[string]string{"max_prepared_transactions": " 2", "Work_Mem": "8MB", "datestyle": "SQL", "my.own": "x", "fsync.x": "", "jit": "of"}, "", t.TempDir(), func() datetime.Timestamp { return 0 })
	want := map[string]string{"max_prepared_transactions": "2", "work_mem": "8192", "datestyle": "SQL, MDY", "my.own": "x", "fsync.x": "", "jit": "off"}
	if err != nil {
		t.Fatal(err)
	}
	if got := c.Settings(); !maps.Equal(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
	for _, c := range [][3]string{
		{"foo", "1", `unrecognized configuration parameter "foo"`},
		{"work_mem", "x", `invalid value for parameter "work_mem": "x"`},
		{"work_mem", "1", `1 kB is outside the valid range for parameter "work_mem" (64 .. 2147483647)`},
		{"server_version", "3", `parameter "server_version" cannot be changed`},
		{"role", "x", `invalid value for parameter "role": "x"`},
		{"timezone", "Nowhere", `invalid value for parameter "TimeZone": "Nowhere"`},
	} {
		if _, err := Configure(map[string]string{c[0]: c[1]}, "", t.TempDir(), func() datetime.Timestamp { return 0 }); err == nil || !strings.Contains(err.Error(), c[2]+" (") {
			t.Errorf("%s=%s: %v, want %s", c[0], c[1], err, c[2])
		}
	}
}
