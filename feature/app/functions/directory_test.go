package functions_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"datapunk/server/nodetest"
)

func TestDirectories(t *testing.T) {
	needDeno(t)
	root, err := os.MkdirTemp("/tmp", "")
	nodetest.Must(t, err)
	t.Cleanup(func() { os.RemoveAll(root) })
	odd, long, cache := filepath.Join(root, "a b,#%41ü"), filepath.Join(root, strings.Repeat("x", 100)), filepath.Join(root, "cache")
	abandoned := filepath.Join(odd, "datapunk-function-1", "cache")
	nodetest.Must(t, os.MkdirAll(abandoned, 0o700))
	nodetest.Must(t, os.Mkdir(long, 0o700))
	nodetest.Must(t, os.Symlink(odd, filepath.Join(root, "link")))
	t.Setenv("DENO_DIR", cache)
	a, other := start(t), start(t)
	const deploy = `SELECT datapunk.deploy_function('f', '{"map.json": "{\"imports\": {\"lib\": \"./lib.ts\"}}", "lib.ts": "export default 1 as number",
		"index.ts": "import n from \"lib\"; Deno.serve(async () => Response.json([n, await Deno.readTextFile(await Deno.makeTempFile())]))"}', import_map => 'map.json')`
	t.Setenv("TMPDIR", filepath.Join(root, "link"))
	for _, node := range []*app{a, other, a} { // the second node leaves the first one's directory alone
		node.Run(deploy)
		node.want(`200 | [1,""]`, "GET f", "")
	}
	if _, err := os.Stat(abandoned); err == nil {
		t.Error("the directory of a killed node has stayed")
	}
	t.Setenv("TMPDIR", long)
	a.Run("SELECT datapunk.set_function_secret('A', 'starts another worker')")
	a.want(`200 | [1,""]`, "GET f", "")
	nodetest.Must(t, filepath.WalkDir(cache, func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			t.Errorf("a worker has left %s in the node's cache", name)
		}
		return err
	}))
}
