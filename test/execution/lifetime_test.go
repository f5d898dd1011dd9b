package execution

import (
	"context"
	"fmt"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestTextsOutliveTheirVectors has the session and the caches keep texts that came from rows and
// parameters, whose memory is used again.
func TestTextsOutliveTheirVectors(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "LISTEN c")
	const rows = 3000
	servertest.Exec(t, conn, fmt.Sprintf("SELECT pg_notify('c', 'payload ' || g) FROM generate_series(1, %d) g", rows))
	for i := range rows {
		n, err := conn.WaitForNotification(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if want := fmt.Sprint("payload ", i+1); n.Payload != want {
			t.Fatalf("%q, want %q", n.Payload, want)
		}
	}
	const settings = 300
	for i := range settings {
		if _, err := conn.Exec(ctx, "SELECT set_config($1, $2, false)", fmt.Sprint("my.setting", i), fmt.Sprint("value ", i)); err != nil {
			t.Fatal(err)
		}
	}
	for i := range settings {
		var value string
		if err := conn.QueryRow(ctx, "SELECT current_setting($1)", fmt.Sprint("my.setting", i)).Scan(&value); err != nil || value != fmt.Sprint("value ", i) {
			t.Fatalf("my.setting%d is %q, %v", i, value, err)
		}
	}
	// Templates of the same length in the same memory, each asked for twice.
	for range 2 {
		for i := range 1500 {
			template := fmt.Sprintf("\"%04d\"FM9.9", i)
			var text, date string
			if err := conn.QueryRow(ctx, "SELECT to_char(5, $1), to_char(date '2020-01-02', $2)", template, fmt.Sprintf("\"%04d\"DD", i)).Scan(&text, &date); err != nil {
				t.Fatal(err)
			}
			if want := fmt.Sprintf("%04d", i); text != want+"5." || date != want+"02" {
				t.Fatalf("%s gives %q and %q", template, text, date)
			}
		}
	}
}
