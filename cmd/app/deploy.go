package app

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"
	"github.com/jackc/pgx/v5"
)

// DeployOptions are those of Deploy.
type DeployOptions struct {
	// Only names the functions to deploy; none means all.
	Only []string
	// EnvFile has secrets, unless it is empty.
	EnvFile string
	// Prune drops the functions that the project does not have, or has disabled.
	Prune bool
}

// functionOptions is a table [functions.NAME] of config.toml. Its paths are relative to that file.
type functionOptions struct {
	Enabled     *bool
	VerifyJWT   *bool  `toml:"verify_jwt"`
	ImportMap   string `toml:"import_map"`
	Entrypoint  string
	StaticFiles []string `toml:"static_files"`
}

// functionTree is the project's root: the folder above that of config.toml.
type functionTree struct {
	openTree
	project string
}

// Deploy deploys the Edge Functions and their secrets in one transaction.
func (p *Project) Deploy(ctx context.Context, config *pgx.ConnConfig, o DeployOptions, out io.Writer) error {
	folder, err := filepath.Abs(p.folder)
	if err != nil {
		return err
	}
	tree := functionTree{openTree(filepath.Dir(folder)), filepath.Base(folder)}
	functions, err := p.functions(tree)
	if err != nil {
		return err
	}
	all := slices.Sorted(maps.Keys(functions))
	if len(o.Only) == 0 {
		o.Only = all
	}
	steps, err := secretSteps(o.EnvFile, out)
	if err != nil {
		return err
	}
	for _, name := range o.Only {
		options, found := functions[name]
		if !found {
			return fmt.Errorf("the project has no function %q, or has disabled it", name)
		}
		s, err := tree.deployment(name, options)
		if err != nil {
			return fmt.Errorf("function %s: %w", name, err)
		}
		steps = append(steps, s)
	}
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	var report []string
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		for _, s := range steps {
			if _, err := tx.Exec(ctx, s.sql, s.args...); err != nil {
				return fmt.Errorf("%s: %w", s.key, err)
			}
			report = append(report, "deployed "+s.key)
		}
		rows, _ := tx.Query(ctx, `SELECT 'dropped function ' || name FROM pg_datapunk.edge_functions, pg_datapunk.drop_function(name) WHERE $1 AND name <> ALL ($2)`, o.Prune, all)
		dropped, err := pgx.CollectRows(rows, pgx.RowTo[string])
		report = append(report, dropped...)
		return err
	})
	if err == nil {
		fmt.Fprintln(out, strings.Join(report, "\n"))
	}
	return err
}

// functions returns the enabled ones: the folders with an index.ts, and those that config.toml has.
func (p *Project) functions(tree functionTree) (map[string]functionOptions, error) {
	file := struct{ Functions map[string]functionOptions }{map[string]functionOptions{}}
	decoded, err := toml.Decode(p.config, &file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", configFile, err)
	}
	for _, key := range decoded.Undecoded() {
		if key[0] == "functions" {
			return nil, fmt.Errorf("%s: %s is not supported", configFile, key)
		}
	}
	folders, _ := fs.ReadDir(tree, path.Join(tree.project, "functions")) // the lack of functions is reported below
	for _, folder := range folders {
		name := folder.Name()
		if _, listed := file.Functions[name]; !listed && name[0] != '_' && name[0] != '.' && tree.first("functions/"+name+"/index.ts", "functions/"+name+"/index.js") != "" {
			file.Functions[name] = functionOptions{}
		}
	}
	if len(file.Functions) == 0 {
		return nil, fmt.Errorf("%s has no functions, which are like functions/NAME/index.ts", p.folder)
	}
	maps.DeleteFunc(file.Functions, func(_ string, o functionOptions) bool { return o.Enabled != nil && !*o.Enabled })
	return file.Functions, nil
}

// first returns the first path of the project's folder that exists, or "".
func (t functionTree) first(paths ...string) string {
	for _, name := range paths {
		if _, err := fs.Stat(t, path.Join(t.project, name)); err == nil {
			return name
		}
	}
	return ""
}

func (t functionTree) deployment(name string, o functionOptions) (step, error) {
	own := path.Join("functions", name)
	entrypoint := cmp.Or(o.Entrypoint, t.first(own+"/index.ts", own+"/index.js"), own+"/index.ts")
	own = path.Dir(entrypoint)
	importMap := cmp.Or(o.ImportMap, t.first(own+"/deno.json", own+"/deno.jsonc", own+"/import_map.json",
		"functions/import_map.json", "functions/deno.json", "functions/deno.jsonc"))
	entrypoint = path.Join(t.project, entrypoint)
	b, files := &bundle{root: t.openTree, files: map[string]any{}}, []string{entrypoint}
	if importMap != "" {
		importMap = path.Join(t.project, importMap)
		files = append(files, importMap)
	}
	for _, pattern := range o.StaticFiles {
		matches, _ := fs.Glob(t, path.Join(t.project, pattern))
		if len(matches) == 0 {
			return step{}, fmt.Errorf("static_files: %s matches no file", pattern)
		}
		files = append(files, slices.DeleteFunc(matches, isSkipped)...)
	}
	for _, file := range files {
		if err := b.addFile(file); err != nil {
			return step{}, err
		}
	}
	err := b.addFolder(path.Dir(entrypoint))
	stored, rename := b.underCommonFolder()
	if importMap != "" {
		importMap = rename(importMap)
	}
	return step{"function " + name, "SELECT pg_datapunk.deploy_function($1, $2, $3, $4, $5)", []any{name, stored, rename(entrypoint), importMap, o.VerifyJWT}}, err
}
