package console_test

import (
	"os"
	"path/filepath"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestManual(t *testing.T) {
	testsize.Slow(t)
	c := start(t)
	binary, err := os.Executable()
	nodetest.Must(t, err)
	folder := filepath.Join(filepath.Dir(binary), "datapunk-manual")
	c.post("manual", nil, "false")
	c.send("GET", "manual/", "", "not installed")

	nodetest.Must(t, os.Mkdir(folder, 0o700))
	defer os.RemoveAll(folder)
	secret := filepath.Join(t.TempDir(), "secret")
	nodetest.Must(t, os.WriteFile(secret, []byte("secret"), 0o600))
	nodetest.Must(t, os.Symlink(secret, filepath.Join(folder, "link")))
	nodetest.Must(t, os.WriteFile(filepath.Join(folder, "index.html"), []byte("Welcome"), 0o600))
	c.post("manual", nil, "true")
	c.send("GET", "manual/", "", "Welcome")
	c.send("GET", "manual/missing.html", "", "404")
	if answer := c.send("GET", "manual/link", "", ""); string(answer) == "secret" {
		t.Error("a link leads out of the manual's folder")
	}
}
