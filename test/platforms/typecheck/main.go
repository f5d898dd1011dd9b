// Command typecheck checks the types of packages for the system that GOOS and GOARCH name, without compiling them or their C code.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

type listed struct {
	ImportPath, Dir   string
	GoFiles, CgoFiles []string
	ImportMap         map[string]string
}

type importer func(path string) *types.Package

func (f importer) Import(path string) (*types.Package, error) { return f(path), nil }

func main() {
	list := exec.Command("go", append([]string{"list", "-deps", "-json=ImportPath,Dir,GoFiles,CgoFiles,ImportMap"}, os.Args[1:]...)...)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		log.Fatal(err)
	}
	positions, checked, failures := token.NewFileSet(), map[string]*types.Package{"unsafe": types.Unsafe}, 0
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); { // dependencies come first
		var p listed
		if err := decoder.Decode(&p); err != nil {
			log.Fatal(err)
		} else if p.ImportPath == "unsafe" {
			continue
		}
		var files []*ast.File
		for _, name := range append(p.GoFiles, p.CgoFiles...) {
			file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				log.Fatal(err)
			}
			files = append(files, file)
		}
		first, _, _ := strings.Cut(p.ImportPath, "/")
		standard := first != "datapunk" && !strings.Contains(first, ".")
		config := types.Config{FakeImportC: true, IgnoreFuncBodies: standard,
			Importer: importer(func(path string) *types.Package {
				if vendored, ok := p.ImportMap[path]; ok {
					path = vendored
				}
				return checked[path]
			}),
			Error: func(err error) {
				file := filepath.Base(positions.Position(err.(types.Error).Pos).Filename)
				if !standard && !slices.Contains(p.CgoFiles, file) { // only cgo can check those
					failures++
					fmt.Println(err)
				}
			}}
		checked[p.ImportPath], _ = config.Check(p.ImportPath, positions, files, nil)
	}
	if fmt.Printf("%d packages, %d errors\n", len(checked), failures); failures > 0 {
		os.Exit(1)
	}
}
