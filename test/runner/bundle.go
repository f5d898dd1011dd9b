package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A bundle is one test binary. With several packages, it is built in a copy of the source in which their test files are ordinary
// files. Since paths are trimmed, the other packages come from the build cache.
type bundle struct {
	name     string
	packages []*pkg
	cached   bool   // go test runs the packages instead
	binary   string // empty until it is built
}

const (
	serverPackage = "datapunk/server/session" // imported by all tests that link the whole server
	parserPackage = "datapunk/sql/parser"     // whose C makes a link five times as expensive
	// maxImporters limits the packages that a part of the server makes the bundle compile again by its internal tests.
	maxImporters = 30
)

var serverFolders = regexp.MustCompile(`^\./(cmd|executor|ext|feature|server)/`)

// linksServer reports whether the tests of p link the whole server, or a part that is cheaper to bundle than to link alone.
func (m module) linksServer(p *pkg) bool {
	imports := slices.Concat([]string{p.ImportPath}, p.TestImports, p.XTestImports)
	if m.reaches(imports, serverPackage, nil) {
		return true
	} else if !serverFolders.MatchString(p.folder()) || !m.reaches(imports, parserPackage, nil) || !p.importable() {
		return false
	}
	importers := 0
	for _, other := range m {
		if len(p.TestGoFiles) > 0 && m.reaches(other.Imports, p.ImportPath, nil) {
			importers++
		}
	}
	return importers <= maxImporters
}

// partition makes one bundle of the tests that link the server, and leaves the others to go test, unless bundleAll is set. A package is linked
// alone if it cannot be imported, or if its tests would close an import cycle with those of others.
func (m module) partition(packages []*pkg, bundleAll bool) []*bundle {
	server, libraries := &bundle{name: "server"}, &bundle{name: "libraries", cached: !bundleAll}
	bundles := []*bundle{server, libraries}
	for _, p := range packages {
		b := libraries
		if m.linksServer(p) {
			b = server
		}
		if !b.cached && (!p.importable() || m.reaches(p.TestImports, p.ImportPath, b.packages)) {
			b = &bundle{name: strings.ReplaceAll(p.ImportPath, "/", "-")}
			bundles = append(bundles, b)
		}
		b.packages = append(b.packages, p)
	}
	return bundles
}

// importable reports whether another package can run the tests of p.
func (p *pkg) importable() bool {
	return p.Name != "main" && strings.LastIndex(p.folder()+"/", "/internal/") <= len(".") &&
		len(p.TestEmbedPatterns)+len(p.XTestEmbedPatterns) == 0
}

func (b *bundle) build(ctx context.Context, m module, o options) (err error) {
	dir, target := ".", b.packages[0].folder()
	if len(b.packages) > 1 {
		if dir, err = os.MkdirTemp("", "bundle"); err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		if err := b.writeSource(dir, m); err != nil {
			return err
		}
		target = "./" + mainFolder
	}
	b.binary = filepath.Join(o.output, b.name+".test") // go does not link it again while it is up to date
	args := append([]string{"test", "-c", "-trimpath", "-vet=off", "-o", b.binary}, o.buildFlags()...)
	unoptimized := []string{"datapunk/.../" + externalFolder, "datapunk/server/servertest", "datapunk/test/..."} // tests gain nothing from optimization
	if o.short && !o.slow && o.run == "" && !o.cover && len(b.packages) > 1 {                                    // in the first tier, optimizing takes longer than it saves
		unoptimized = append(unoptimized, b.recompiled(m)...)
	}
	for _, pattern := range unoptimized {
		args = append(args, "-gcflags="+pattern+"=-N -l -dwarf=false")
	}
	if o.cover {
		args = append(args, "-coverpkg=./...")
	}
	_, err = goCommand(ctx, dir, append(args, target)...)
	return err
}

// recompiled returns the packages that cannot come from the command's build: those with internal tests, and their importers.
func (b *bundle) recompiled(m module) (paths []string) {
	changed := map[string]bool{}
	for _, p := range b.packages {
		if len(p.internal.sources) > 0 {
			changed[p.ImportPath] = true
		}
	}
	for path, p := range m {
		if changed[path] || slices.ContainsFunc(p.Deps, func(dependency string) bool { return changed[dependency] }) {
			paths = append(paths, path)
		}
	}
	return paths
}

const (
	mainFolder     = "bundlemain"
	externalFolder = "bundledtests" // below a package, for its external tests
	bundledSuffix  = "_bundled.go"
)

// resetFlags is the first file of each package with tests, so that two packages can declare flags of the same name.
const resetFlags = `package %s

import bundledflag "flag"

var _ = func() bool {
	bundledflag.CommandLine = bundledflag.NewFlagSet("test", bundledflag.ExitOnError)
	return true
}()
`

func (b *bundle) writeSource(root string, m module) error {
	files := map[string][]byte{filepath.Join(mainFolder, "main_test.go"): mainSource(b.packages)}
	for _, p := range b.packages {
		p.internal.addTo(files, p.folder(), p.Name)
		p.external.addTo(files, filepath.Join(p.folder(), externalFolder), p.Name+"_test")
	}
	copied := []string{"go.mod", "go.sum"}
	for _, p := range m {
		for _, name := range slices.Concat(p.GoFiles, p.CgoFiles, p.CFiles, p.HFiles, p.SFiles, p.EmbedFiles) {
			copied = append(copied, filepath.Join(p.folder(), name))
		}
	}
	for _, name := range copied {
		source, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		files[name] = source
	}
	for name, source := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, source, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// addTo adds the test files as ordinary files. Line directives keep their names in messages.
func (t testFiles) addTo(files map[string][]byte, folder, packageName string) {
	for name, source := range t.sources {
		files[filepath.Join(folder, strings.TrimSuffix(name, ".go")+bundledSuffix)] = fmt.Appendf(nil, "//line %s:1\n%s", name, source)
		files[filepath.Join(folder, "0"+bundledSuffix)] = fmt.Appendf(nil, resetFlags, packageName)
	}
}
