package console

import (
	"io/fs"
	"net/http"
	"os"
	"path/filepath"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// manualFolders are where make docs, the tarball and the Debian package put the manual's site, relative to the binary's folder.
// Their files need no login, so the names must not be those that a user might give to a folder.
var manualFolders = []string{"datapunk-manual", "../share/doc/datapunk/datapunk-manual"}

// openManual returns nil if the site is not installed.
func openManual() *os.Root {
	binary, err := os.Executable()
	if err != nil {
		return nil
	}
	for _, folder := range manualFolders {
		if root, err := os.OpenRoot(filepath.Join(filepath.Dir(binary), folder)); err == nil {
			return root
		}
	}
	return nil
}

func serveManualInstalled(w http.ResponseWriter, _ *http.Request, _ ext.Gate) error {
	root := openManual()
	if root != nil {
		defer root.Close()
	}
	return writeJSON(w, root != nil)
}

func serveManual(w http.ResponseWriter, r *http.Request, _ ext.Gate) error {
	root := openManual()
	if root == nil {
		return pgerr.New(pgerr.UndefinedObject, "the manual is not installed").WithHint("The packages include it, and make docs builds it.")
	}
	defer root.Close()
	serveFiles(w, r, "/ui/manual/", root.FS())
	return nil
}

func serveFiles(w http.ResponseWriter, r *http.Request, prefix string, files fs.FS) {
	w.Header().Set("Content-Security-Policy", contentPolicy)
	w.Header().Set("Cross-Origin-Opener-Policy", "same-origin")
	w.Header().Set("Referrer-Policy", "same-origin")
	http.StripPrefix(prefix, http.FileServerFS(files)).ServeHTTP(w, r)
}
