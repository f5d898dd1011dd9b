package system

import (
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
)

type storedFilesKey struct{}

// StoredFiles returns the control files and scripts that pg_tle has stored, by extension. Each is a function in the schema of
// pg_tle that has the file's name. The caller must not change the result.
func StoredFiles(s catalog.Snapshot) map[string][]*desc.Function {
	tle, ok := s.Find(desc.Lookup{Class: desc.ClassExtension, Name: "pg_tle"}).(*desc.Extension)
	if !ok {
		return nil
	}
	return s.Memo(storedFilesKey{}, func() any {
		files := map[string][]*desc.Function{}
		for o := range s.All(desc.ClassProc) {
			f := o.(*desc.Function)
			if f.Schema != tle.Schema || len(f.Args) > 0 {
				continue
			}
			name, control := strings.CutSuffix(f.Name, ".control")
			if name, _, script := strings.Cut(name, "--"); control != script {
				files[name] = append(files[name], f)
			}
		}
		return files
	}).(map[string][]*desc.Function)
}
