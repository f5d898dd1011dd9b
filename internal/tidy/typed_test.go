package tidy

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// program type-checks packages from source, without the compiler. Other modules and most of the standard library are left out,
// so expressions that use them have no type.
type program struct {
	fset     *token.FileSet
	info     types.Info
	analyzed map[string]bool // the import paths whose function bodies are checked
	packages map[string]*types.Package
	files    []*ast.File // of analyzed packages
}

var typedLibrary = []string{"cmp", "context", "fmt", "iter", "maps", "slices", "strconv", "strings", "sync", "time"}

func loadProgram(paths []string) *program {
	p := &program{fset: token.NewFileSet(), analyzed: map[string]bool{}, packages: map[string]*types.Package{"unsafe": types.Unsafe},
		info: types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}}
	for _, path := range paths {
		p.analyzed[path] = true
	}
	for _, path := range paths {
		_, _ = p.Import(path) // build constraints may exclude a package
	}
	return p
}

// Import implements types.Importer.
func (p *program) Import(path string) (*types.Package, error) {
	if pkg := p.packages[path]; pkg != nil {
		return pkg, nil
	}
	dir, ours := strings.CutPrefix(path, "datapunk/")
	if dir = filepath.Join(root, dir); slices.Contains(typedLibrary, path) {
		dir = filepath.Join(goroot(), "src", path)
	} else if !ours {
		return nil, fs.ErrNotExist
	}
	found, err := build.ImportDir(dir, 0)
	if err != nil {
		return nil, err
	}
	var files []*ast.File
	for _, name := range append(found.GoFiles, found.CgoFiles...) {
		f, err := parser.ParseFile(p.fset, filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	config := types.Config{Importer: p, IgnoreFuncBodies: !p.analyzed[path], FakeImportC: true, Error: func(error) {}}
	var info *types.Info
	if p.analyzed[path] {
		info, p.files = &p.info, append(p.files, files...)
	}
	p.packages[path], _ = config.Check(path, p.fset, files, info) // the missing imports cause errors
	return p.packages[path], nil
}

var goroot = sync.OnceValue(func() string {
	out, _ := exec.Command("go", "env", "GOROOT").Output()
	return strings.TrimSpace(string(out))
})
