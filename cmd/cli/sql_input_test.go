package cli

import "testing"

func TestIncompleteStatement(t *testing.T) {
	for text, want := range map[string]bool{"DO $$ BEGIN NULL;": true, "SELECT 'a;": true, "SELECT /* a;": true,
		"CREATE PROCEDURE p() BEGIN ATOMIC SELECT 1;": true, "SELECT 1;": false, "SELECT 1 +;": false} {
		if incomplete(text+"\n") != want {
			t.Errorf("%s: want %v", text, want)
		}
	}
}
