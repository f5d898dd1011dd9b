package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// tree has the packages of one commit by import path. It is their types.Importer.
type tree map[string]*types.Package

func (t tree) Import(path string) (*types.Package, error) {
	for _, name := range []string{path, "vendor/" + path} {
		if t[name] != nil {
			return t[name], nil
		}
	}
	return nil, fmt.Errorf("package %s is not listed", path)
}

type listedPackage struct {
	ImportPath, Dir   string
	GoFiles, CgoFiles []string
}

// load type-checks the declarations of some packages and their dependencies. It compiles nothing.
func load(root string, s surface) (tree, error) {
	t := tree{"unsafe": types.Unsafe}
	var present []string
	for _, dir := range s.packages {
		if files, _ := filepath.Glob(filepath.Join(root, dir, "*.go")); files != nil {
			present = append(present, "./"+dir)
		}
	}
	if present == nil {
		return t, nil
	}
	list := exec.Command("go", append([]string{"list", "-deps", "-json=ImportPath,Dir,GoFiles,CgoFiles"}, present...)...)
	list.Dir, list.Env, list.Stderr = root, append(os.Environ(), s.env...), os.Stderr
	out, err := list.Output()
	for d := json.NewDecoder(bytes.NewReader(out)); err == nil && d.More(); {
		var p listedPackage
		if err = d.Decode(&p); err == nil && t[p.ImportPath] == nil {
			t[p.ImportPath], err = t.check(p)
		}
	}
	return t, err
}

var positions = token.NewFileSet()

func (t tree) check(p listedPackage) (*types.Package, error) {
	var files []*ast.File
	for _, name := range append(p.GoFiles, p.CgoFiles...) {
		f, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	config := types.Config{Importer: t, IgnoreFuncBodies: true, FakeImportC: true, Error: func(error) {}}
	checked, err := config.Check(p.ImportPath, positions, files, nil)
	if !ours(checked) && len(p.CgoFiles) > 0 { // C's types are unknown
		err = nil
	}
	return checked, err
}

func ours(p *types.Package) bool { return p != nil && strings.HasPrefix(p.Path()+"/", "datapunk/") }
