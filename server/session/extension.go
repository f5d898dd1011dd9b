package session

import (
	"cmp"
	"context"
	"strings"
	"sync"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/setting"
	"datapunk/server/extension/extscript"
	"datapunk/server/pgwire/client"
	"datapunk/sql/bind"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/vector"
)

// runPart runs a statement of a script, whose rows nobody gets.
func (s *Session) runPart(text string, st *parser.Statement) error {
	r, err := (&inner{s: s, p: &Prepared{sql: text, statement: st}}).Start(nil)
	if err != nil {
		return err
	}
	_, err = r.Fetch(0, func(*vector.Batch) error { return nil })
	return r.Close(err)
}

// installed reports whether the database has an extension.
func (s *Session) installed(extension string) bool {
	snapshot, err := s.snapshot()
	return err == nil && snapshot.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) != nil
}

// checkCustom implements guc.Env.CheckCustom.
func (s *Session) checkCustom(name, value string) error {
	prefix, _, _ := strings.Cut(name, ".")
	if e := ext.Find(prefix); e != nil && e.CheckSetting != nil && s.installed(prefix) {
		return e.CheckSetting(extSession{s}, name, value)
	}
	return nil
}

// DefineSettings makes the settings of all extensions known, once, before any session begins.
var DefineSettings = sync.OnceFunc(func() {
	var list []setting.Setting
	about := map[string]setting.Description{}
	for _, s := range ext.Settings() {
		list = append(list, setting.Setting{Name: s.Name, Kind: setting.KindNamed(s.Kind), Default: s.Default, Min: s.Min, Max: s.Max, Options: s.Options,
			Context: setting.Context(cmp.Or(s.Context, string(setting.User))), Extension: s.Extension, Check: s.Check, Unit: s.Unit})
		about[s.Name] = setting.Description{Category: "Customized Options", Short: s.About, Extra: s.More}
	}
	setting.Define(list, about)
})

func (s *Session) runScript(ctx context.Context, sql string, list []parser.Statement, settings []string, as *desc.Role) error {
	user, acting, outer := s.env.User, s.acting, s.env.Eval.Context
	defer func() { s.env.User, s.acting, s.env.Eval.Context = user, acting, outer }()
	restore, err := s.vars.OverrideAll(settings, nil)
	if err != nil {
		return err
	}
	defer restore()
	if as != nil {
		s.env.User, s.acting = as, cmp.Or(s.acting, asDefiner)
	}
	var origin bind.Origin
	if ext.Bundled(s.scripts.Name()) {
		origin = bind.Origin{Kind: bind.FromExtension, Role: s.env.User.OID}
	}
	defer s.calls.SetOrigin(s.calls.SetOrigin(origin))
	s.env.Eval.Context = ctx
	for i := range list {
		if err := s.runPart(sql, &list[i]); err != nil {
			return err
		}
	}
	return nil
}

// DumpTable implements function.State.
func (x state) DumpTable(table types.OID, condition string) error {
	return x.s.scripts.DumpTable(table, condition)
}

// RepairExtension runs extscript.Installer.Repair in a transaction of its own.
func (e *Engine) RepairExtension(ctx context.Context, database string, extension *desc.Extension) (changed []string, err error) {
	s, err := e.NewBackground(ext.Login{Database: database, Application: "extension migration"})
	if err != nil {
		return nil, err
	}
	defer s.Close()
	s.Attach(&client.Local{}) // for notices and changed settings
	for name, value := range extscript.RepairSettings {
		if err := s.vars.Set(name, value, false); err != nil {
			return nil, err
		}
	}
	err = s.statement(ctx, func(ctx context.Context) (err error) {
		s.begin()
		if changed, err = s.scripts.Repair(ctx, extension); err != nil {
			s.end()
			return err
		}
		return s.commit(ctx)
	})
	return changed, err
}

func (s *Session) inExtensionScript() bool { return s.scripts.Name() != "" }
