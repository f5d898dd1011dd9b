package extscript_test

import (
	"os"
	"testing"
	"testing/fstest"

	_ "datapunk/ext/citext"
	"datapunk/server/nodetest"
)

func TestPackagedExtensions(t *testing.T) {
	dir, files := t.TempDir(), fstest.MapFS{}
	for name, script := range map[string]string{
		"15/extension/plain":  "CREATE FUNCTION plain() RETURNS int RETURN 15;",
		"17/extension/plain":  "CREATE FUNCTION plain() RETURNS int RETURN 17;",
		"9.6/extension/plain": "CREATE FUNCTION plain() RETURNS int RETURN 9;",
		"15/extension/native": "CREATE FUNCTION native() RETURNS int AS 'MODULE_PATHNAME' LANGUAGE C;",
		"15/extension/citext": "SELECT 1 / 0;",
	} {
		files[name+".control"] = &fstest.MapFile{Data: []byte("default_version = '0'\nmodule_pathname = '$libdir/any'")}
		files[name+"--0.sql"] = &fstest.MapFile{Data: []byte(script)}
	}
	files["postgres.bki"] = &fstest.MapFile{} // where the directory has no version, the pattern also matches files
	nodetest.Must(t, os.CopyFS(dir, files))
	n := nodetest.Start(t, "datapunk.extension_packages="+dir+"/*")
	n.Want("SELECT name FROM pg_available_extensions WHERE default_version = '0'", "plain")
	n.Run("CREATE EXTENSION plain; CREATE EXTENSION citext")
	n.Want("SELECT plain()", "17")
	n.Fails("CREATE EXTENSION native", `extension "native" is not available`)
	n.Fails("CREATE EXTENSION missing", `extension "missing" is not available`)
}
