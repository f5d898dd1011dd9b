package serverfile

import (
	"os"
	"path/filepath"
	"testing"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/sql/stmtenv/envtest"
)

func TestConfinedToDataDirectory(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	dir := t.TempDir()
	s.Settings["data_directory"] = filepath.Join(dir, "data")
	s.Must(os.WriteFile(filepath.Join(dir, "outside"), []byte("abcdef"), 0o600))
	data, err := New(&Env{Env: s.Env}).Read("../outside", -3, 2)
	s.Equal("de <nil>", string(data), err)
	s.User = envtest.Guest
	for _, name := range []string{"../outside", filepath.Join(dir, "outside")} {
		_, err = New(&Env{Env: s.Env}).Read(name, 0, -1)
		s.Fails(err, pgerr.InsufficientPrivilege)
	}
	_, err = New(&Env{Env: s.Env}).Stat("missing")
	s.Fails(err, pgerr.UndefinedFile)
}
