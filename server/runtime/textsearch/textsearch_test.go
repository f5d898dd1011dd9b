package textsearch

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/sql/stmtenv/envtest"
)

func TestDictionaryFiles(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	dir := t.TempDir()
	s.Settings["data_directory"] = dir
	source := dictionarySource{s.Env}
	text, err := source.File("english", "stop", "stop-word file")
	s.Equal("true <nil>", strings.Contains(text, "the"), err)
	s.Must(os.Mkdir(filepath.Join(dir, searchFiles), 0o700))
	s.Must(os.WriteFile(filepath.Join(dir, searchFiles, "english.stop"), []byte("own"), 0o600))
	text, err = source.File("english", "stop", "stop-word file")
	s.Equal("own <nil>", text, err)
	_, err = source.File("../english", "stop", "stop-word file")
	s.Fails(err, pgerr.InvalidParameterValue)
}
