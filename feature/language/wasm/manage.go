package wasm

import (
	"maps"
	"slices"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// lock serializes the changes of a plugin and of its functions, and returns the inventory after them.
func lock(s ext.Session, name string) (*inventory, error) {
	if !s.Superuser() {
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to manage plugins")
	}
	if _, err := s.System("SELECT pg_advisory_xact_lock(15200, hashtext($1))", name); err != nil {
		return nil, err
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	return inventoryOf(snapshot), nil
}

func storageFunction(name string) string { return pluginSchema + "." + ext.QuoteName(name) + "()" }

func install(s ext.Session, args ext.Row) (any, error) {
	name, module, replace := args.Text(0), args[1].([]byte), args.Bool(6)
	all, err := lock(s, name)
	switch {
	case err != nil:
		return nil, err
	case name == "" || len(name) > 63 || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_-") != "":
		return nil, invalid("a plugin's name must consist of 1 to 63 lower-case letters, digits, underscores and hyphens")
	case all.plugins[name] != nil && !replace:
		return nil, pgerr.Newf(pgerr.DuplicateObject, "plugin %q already exists", name).WithHint("Use replace => true.")
	}
	options, err := installOptions(s, args)
	if err != nil {
		return nil, err
	}
	body, err := options.pack(module)
	if err != nil {
		return nil, err
	}
	p, err := parsePlugin(name, body)
	if err != nil {
		return nil, err
	}
	if old := all.plugins[name]; old == nil || old.Digest != p.Digest {
		if _, err := harden(module); err != nil {
			return nil, p.compileError(err)
		}
	}
	if err := tryOut(s, p, all); err != nil {
		return nil, err
	}
	if err := s.Install(extension); err != nil {
		return nil, err
	}
	return s.Run(ext.Query{SQL: "CREATE OR REPLACE FUNCTION " + storageFunction(name) + " RETURNS pg_catalog.void LANGUAGE wasm AS " + ext.QuoteLiteral(body)})
}

// tryOut checks that a plugin starts, and that it has the exports which existing functions name.
func tryOut(s ext.Session, p *plugin, all *inventory) error {
	return withInstance(s, p, func(in *instance) error {
		for _, f := range all.users[p.name] {
			if _, err := in.export(s.Env().Functions.Func(f.OID)); err != nil {
				return err
			}
		}
		return nil
	})
}

func installOptions(s ext.Session, args ext.Row) (p plugin, err error) {
	p = plugin{Memory: 64 << 20, Time: 10 * time.Second}
	if args[2] != nil {
		rows, err := s.System("SELECT pg_size_bytes($1)", args[2])
		if err != nil {
			return p, err
		}
		p.Memory = rows[0].Int(0)
	}
	if limit, ok := args[3].(time.Duration); ok {
		p.Time = limit
	}
	if p.Directories, err = extsql.Elements(s, args[4]); err == nil {
		p.Hosts, err = extsql.Elements(s, args[5])
	}
	return p, err
}

func drop(s ext.Session, args ext.Row) (any, error) {
	name := args.Text(0)
	all, err := lock(s, name)
	if err != nil {
		return nil, err
	}
	if _, err := all.find(name); pgerr.Is(err, pgerr.UndefinedObject) {
		return nil, err
	}
	if users := all.users[name]; users != nil {
		return nil, pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop plugin %q because function %s uses it", name, users[0].Name)
	}
	return s.Run(ext.Query{SQL: "DROP FUNCTION " + storageFunction(name)})
}

func pluginRows(s ext.Session, _ func(string) bool) (rows []ext.Row, err error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	literal := func(list []string) string {
		v := vector.New(types.TextArray, 1)
		v.SetBytes(0, array.OfTexts(list))
		return string(format.AppendText(nil, s.Env().Format, v, 0))
	}
	all := inventoryOf(snapshot)
	for _, name := range slices.Sorted(maps.Keys(all.plugins)) {
		p := all.plugins[name]
		rows = append(rows, ext.Row{name, p.Digest, p.Size, p.Memory, p.Time, literal(p.Directories), literal(p.Hosts), len(all.users[name])})
	}
	return rows, nil
}
