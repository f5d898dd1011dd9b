package pipeline

import (
	"cmp"
	"context"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/ext/object"
	"datapunk/feature/connect/load"
	"datapunk/feature/internal/connector"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/types/safesql"
)

// maxPipelines limits the pipelines of a database, and those that run on a node. Each holds a session.
const maxPipelines = 1000

func newPipeline(s ext.Session, name string) (*pipeline, error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	if !snapshot.Role(s.User().OID).Login {
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "the owner of a pipeline must be able to log in")
	}
	unique := make([]byte, 10)
	s.Env().Random.Bytes(unique)
	p := &pipeline{name: name, owner: s.User().OID, definition: definition{Schedule: time.Second,
		NewColumns: load.Refuse, Consumer: "dp" + hex.EncodeToString(unique), Settings: map[string]string{}}}
	for _, name := range []string{"search_path", "timezone", "datestyle"} {
		p.Settings[name] = s.Setting(name)
	}
	return p, nil
}

var quotedName = regexp.MustCompile(`"[^"]*"`)

func create(s ext.Session, args ext.Row) (any, error) {
	target, _, err := ext.Relation(s, args.Text(2))
	if err != nil {
		return nil, err
	}
	p, err := newPipeline(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	p.target, p.Cursor = target.OID, args.Text(len(args)-2)
	if source := args.Text(1); strings.Contains(quotedName.ReplaceAllString(source, ""), "/") {
		p.Files = source
	} else if r, _, err := ext.Relation(s, source); err != nil {
		return nil, pgerr.Of(err).WithHint("A source is a relation, or a path with a slash in it.")
	} else {
		p.source = r.OID
	}
	p.chooseDefaults(s)
	if err := p.setMode(args[len(args)-1]); err != nil {
		return nil, err
	}
	if err := p.configure(s, args[3:]); err != nil {
		return nil, err
	}
	return nil, p.insert(s)
}

// chooseDefaults has a new pipeline from a database keep transactions whole, and follow migrations.
func (p *pipeline) chooseDefaults(s ext.Session) {
	source := p.logSource(s)
	p.Stop, p.StopsByDefault = source != nil, source != nil
	if p.migrates(s) {
		p.NewColumns = load.Add
	}
}

// logSource returns the database whose changes the pipeline follows, or nil.
func (p *pipeline) logSource(s ext.Session) fdw.ChangeSource {
	if !p.isStream() {
		return nil
	}
	r, err := p.sourceRelation(s)
	if err != nil { // configure reports it
		return nil
	}
	return r.changes
}

// migrates reports whether the pipeline follows the schema changes of its source, which it does if the wrapper reports them.
func (p *pipeline) migrates(s ext.Session) bool {
	snapshot, err := s.Catalog()
	if err != nil || !p.isStream() {
		return false
	}
	r := snapshot.Relation(p.source)
	if r == nil || r.Source == nil {
		return false
	}
	wrapper, _, _ := fdw.Open(snapshot, r) // sourceRelation reports its error
	_, ok := wrapper.(connector.Migrator)
	return ok
}

func alterableIndex(parameter ext.Parameter) int {
	return slices.IndexFunc(alterable, func(a ext.Parameter) bool { return a.Name == parameter.Name })
}

func (p *pipeline) insert(s ext.Session) error {
	if err := s.Install(extension); err != nil {
		return err
	}
	here, err := ext.Installation(s, extension)
	if err != nil {
		return err
	}
	rows, err := s.System(`INSERT INTO datapunk_pipeline.pipelines (name, owner, target, source, definition, installation)
		VALUES ($1, $2, $3, nullif($4, 0), '{}', $5) ON CONFLICT (name) DO NOTHING RETURNING id, (SELECT count(*) FROM datapunk_pipeline.pipelines)`,
		p.name, p.owner, p.target, p.source, here)
	switch {
	case err != nil:
		return err
	case len(rows) == 0:
		return pgerr.Newf(pgerr.DuplicateObject, "pipeline \"%s\" already exists", p.name)
	case rows[0].Int(1) >= maxPipelines:
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "a database can have at most %d pipelines", maxPipelines)
	}
	p.id = rows[0].Int(0)
	return p.save(s)
}

// save stores a changed pipeline and restarts its job.
func (p *pipeline) save(s ext.Session) error {
	text, err := p.definition.encode()
	if err != nil {
		return err
	}
	_, err = s.System(`UPDATE datapunk_pipeline.pipelines SET definition = $2::jsonb, error_table = nullif($3, 0), paused = $4,
		position = nullif($5, ''), version = version + 1, failures = 0 WHERE id = $1`, p.id, string(text), p.errors, p.paused, p.position)
	s.OnCommit(s.Host().Jobs().Reload)
	return err
}

// configure applies the non-null arguments for the alterable parameters, and checks the result.
func (p *pipeline) configure(s ext.Session, args ext.Row) (err error) {
	errorTable := ""
	for i, parameter := range alterable {
		if args[i] == nil {
			continue
		}
		switch text := args.Text(i); parameter.Name {
		case "transform":
			p.Transform, p.Settings["search_path"] = strings.TrimSpace(text), s.Setting("search_path")
		case "schedule":
			p.Schedule = args[i].(time.Duration)
		case "on_error":
			text, err = choice("on_error", text, "quarantine", "dlq", "stop")
			p.Stop, p.StopsByDefault = text == "stop", false
		case "error_table":
			errorTable = text
		case "new_columns":
			p.NewColumns, err = newColumns(text)
		case "rate_limit":
			p.RateLimit = args.Int(i)
		case "upsert":
			p.Upsert = args.Bool(i)
		case "format":
			p.Format = text
		case "options":
			p.Options = text
		}
		if err != nil {
			return err
		}
	}
	if p.StopsByDefault && (errorTable != "" || p.NewColumns == load.Quarantine) {
		p.Stop, p.StopsByDefault = false, false
	}
	target, err := relation(s, p.target, "target")
	if err != nil {
		return err
	}
	if err := p.check(s, target); err != nil {
		return err
	}
	if err := p.chooseErrorTable(s, errorTable, target); err != nil {
		return err
	}
	if err := p.checkSource(s); err != nil {
		return err
	}
	return object.LockRelations(s, p.target, p.source, p.errors)
}

const minSchedule = 10 * time.Millisecond

func (p *pipeline) check(s ext.Session, target *desc.Relation) error {
	switch {
	case p.name == "" || len(p.name) > 63:
		return invalid("the name of a pipeline must have 1 to 63 bytes")
	case p.Schedule < minSchedule:
		return invalid("schedule must be at least %s", minSchedule)
	case p.RateLimit < 0:
		return invalid("rate_limit must not be negative")
	case p.NewColumns == load.Add && p.Transform != "" && !p.migrates(s):
		return invalid("new_columns cannot be add in a pipeline with a transform")
	case p.NewColumns == load.Quarantine && p.Stop:
		return invalid("new_columns cannot be quarantine if on_error is stop")
	case p.Files == "" && p.Format != "":
		return invalid("format applies only to files").WithHint("A foreign table has options of its own.")
	case p.Files != "" && p.Cursor != "":
		return invalid("cursor_column does not apply to files")
	case p.Upsert && load.PrimaryKey(target) == nil:
		return invalid("upsert needs a primary key on \"%s\"", target.Name)
	case target.Kind != desc.Table && target.Kind != desc.ViewKind || target.Persistence != desc.Permanent:
		return pgerr.New(pgerr.WrongObjectType, "the target of a pipeline must be a local, permanent table or view").
			WithDetail("Its rows have to commit together with the position.")
	}
	if err := needPrivilege(s, target, "INSERT"); err != nil {
		return err
	}
	return p.checkMirror(s, target)
}

func needPrivilege(s ext.Session, r *desc.Relation, name string) error {
	if has, _, err := s.Env().Names.Has(s.User().OID, "table", r.OID, 0, name); has || err != nil {
		return err
	}
	return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for table %s", r.Name)
}

func (p *pipeline) chooseErrorTable(s ext.Session, name string, target *desc.Relation) error {
	snapshot, err := s.Catalog()
	switch {
	case p.Stop && name != "":
		return invalid("error_table cannot be used if on_error is stop")
	case err != nil || p.Stop && !p.StopsByDefault || name == "" && snapshot.Relation(p.errors) != nil:
		return err
	}
	var table *desc.Relation
	ensure := func() (err error) {
		table, err = load.EnsureErrorTable(s, cmp.Or(name, load.DefaultErrorTable(snapshot, target)), target)
		return err
	}
	if p.owner == s.User().OID {
		err = ensure()
	} else {
		err = s.As(p.owner, ensure)
	}
	if err != nil {
		return err
	}
	p.errors = table.OID
	return needPrivilege(s, table, "INSERT")
}

// checkSource finds the errors that need no contact with the source.
func (p *pipeline) checkSource(s ext.Session) error {
	if p.Transform != "" {
		if _, err := s.Prepare(ext.Query{SQL: safesql.Unchecked(p.Transform).String()}); err != nil {
			return err
		}
	}
	if p.Files != "" {
		_, err := openFiles(s.Context(), s, p)
		return err
	}
	if _, err := p.lookback(s); err != nil && p.Cursor != "" {
		return err
	}
	r, err := p.sourceRelation(s)
	if err == nil {
		err = p.applyStreamOptions(r)
	}
	if err != nil || p.owner != s.User().OID { // planning may run the owner's functions
		return err
	}
	l, err := p.loader(s)
	if err != nil {
		return err
	}
	return l.Check(r.columns)
}

// find returns a pipeline that the current role may manage.
func find(s ext.Session, name string) (*pipeline, error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	found, err := list(s, name)
	switch {
	case err != nil:
		return nil, err
	case found == nil:
		return nil, pgerr.Newf(pgerr.UndefinedObject, "pipeline \"%s\" does not exist", name)
	case !privilege.Inherits(snapshot, s.User().OID, found[0].owner):
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of pipeline %s", name)
	}
	return found[0], nil
}

// owned is find with a lock.
func owned(s ext.Session, name string) (*pipeline, error) {
	if _, err := find(s, name); err != nil {
		return nil, err
	}
	if _, err := s.System("SELECT FROM datapunk_pipeline.pipelines WHERE name = $1 FOR UPDATE", name); err != nil {
		return nil, err
	}
	return find(s, name)
}

// change applies an edit to the pipeline that the first argument names.
func change(s ext.Session, args ext.Row, edit func(*pipeline) error) (any, error) {
	p, err := owned(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	if err := edit(p); err != nil {
		return nil, err
	}
	return nil, p.save(s)
}

func alter(s ext.Session, args ext.Row) (any, error) {
	return change(s, args, func(p *pipeline) error {
		if err := p.mayActAsOwner(s); err != nil {
			return err
		}
		if err := p.setMode(args[len(args)-1]); err != nil {
			return err
		}
		if err := p.configure(s, args[1:]); err != nil {
			return err
		}
		members, err := p.members(s)
		for i := 1; err == nil && i < len(members); i++ {
			err = members[i].validate(s)
		}
		return err
	})
}

func pause(s ext.Session, args ext.Row) (any, error) {
	return change(s, args, func(p *pipeline) error {
		p.paused = true
		return nil
	})
}

func resume(s ext.Session, args ext.Row) (any, error) {
	return change(s, args, func(p *pipeline) error {
		here, err := ext.Installation(s, extension)
		if p.paused = false; err == nil {
			_, err = s.System("UPDATE datapunk_pipeline.pipelines SET installation = $2 WHERE id = $1", p.id, here)
		}
		return err
	})
}

func replay(s ext.Session, args ext.Row) (any, error) {
	return change(s, args, func(p *pipeline) error {
		if p.Files == "" {
			accepts := args[1] != nil && p.position != "" && (p.failures > 0 || args.Text(1) != p.position)
			if p.position = args.Text(1); p.Cursor != "" {
				return forgetWindow(s, p.id)
			}
			return p.forgetDefinitions(s, accepts)
		}
		p.position = ""
		rows, err := s.System(`WITH forgotten AS (DELETE FROM datapunk_pipeline.files WHERE pipeline = $1 AND ($2 IS NULL OR path = $2) RETURNING 1)
			SELECT count(*) FROM forgotten`, p.id, args[1])
		if err != nil || args[1] == nil {
			return err
		}
		if admitted, err := p.admitFile(s, args.Text(1)); admitted || err != nil || rows[0].Int(0) > 0 {
			return err
		}
		return invalid("pipeline \"%s\" has not read a file \"%s\"", p.name, args.Text(1))
	})
}

// admitFile gives a file of the source an empty entry, so that it is loaded even if it looks like a copy.
func (p *pipeline) admitFile(s ext.Session, path string) (found bool, err error) {
	x := &fileSource{pipeline: p}
	if x.spec.Store, err = s.Files(s.Context()); err != nil || p.Mirror {
		return false, err
	}
	if paths, _, _ := x.list(); !slices.Contains(paths, path) { // the pipeline reports if they cannot be listed
		return false, nil
	}
	_, err = s.System("INSERT INTO datapunk_pipeline.files VALUES ($1, $2, 0, 0, 0, false, now())", p.id, path)
	return true, err
}

func drop(s ext.Session, args ext.Row) (any, error) {
	p, err := owned(s, args.Text(0))
	if pgerr.Is(err, pgerr.UndefinedObject) && args.Bool(1) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if err := p.forgetTables(s); err != nil {
		return nil, err
	}
	if err := forgetWindow(s, p.id); err != nil {
		return nil, err
	}
	_, err = s.System(`WITH files AS (DELETE FROM datapunk_pipeline.files WHERE pipeline = $1)
		DELETE FROM datapunk_pipeline.pipelines WHERE id = $1`, p.id)
	ctx, host, database := context.WithoutCancel(s.Context()), s.Host(), s.Database().Name
	s.OnCommit(host.Jobs().Reload)
	if !p.isStream() || p.restored { // a copy must leave the original's consumer alone
		return nil, err
	}
	if r, missing := p.sourceRelation(s); missing == nil {
		s.OnCommit(func() { p.release(ctx, host, database, r) })
	} else {
		e := pgerr.Newf(pgerr.Warning, "a replication slot or consumer named after \"%s\" may remain at the source", p.Consumer)
		e.Severity, e.Detail = "WARNING", pgerr.Of(missing).Message
		s.Notice(e)
	}
	return nil, err
}

// release removes a dropped pipeline's consumer from its source. It tries for a while, since the job has to stop first.
func (p *pipeline) release(ctx context.Context, host ext.Host, database string, r *sourceRelation) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	release := func(s ext.Session) error {
		all, err := list(s, nil)
		if err != nil || slices.ContainsFunc(all, func(other *pipeline) bool { return other.Consumer == p.Consumer }) { // defined again
			return err
		}
		return r.release(s)
	}
	conn, err := host.Connect(ext.Login{Database: database, Application: "pipeline " + p.name})
	if err == nil {
		defer conn.Close()
		for host.Sleep(ctx, 300*time.Millisecond) {
			if err = conn.Do(ctx, release); err == nil {
				return
			}
		}
	}
	host.Logf("could not remove consumer %q of pipeline %q from its source: %v", p.Consumer, p.name, err)
}

func retryErrors(s ext.Session, args ext.Row) ([]ext.Row, error) {
	target, snapshot, err := ext.Relation(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	errors, err := load.ErrorTable(s, cmp.Or(args.Text(1), load.DefaultErrorTable(snapshot, target)), target)
	if err != nil {
		return nil, err
	}
	all, err := list(s, nil)
	if err != nil {
		return nil, err
	}
	asPipeline := func(name string, fn func() error) error {
		var settings []string
		if i := slices.IndexFunc(all, func(p *pipeline) bool { return p.name == name }); i >= 0 {
			for _, setting := range []string{"timezone", "datestyle"} {
				if value := all[i].Settings[setting]; value != "" {
					settings = append(settings, setting+"="+value)
				}
			}
		}
		return engine.SessionOf(s).WithSettings(settings, fn)
	}
	loaded, rejected, err := load.Retry(s, load.Options{Target: target, Errors: errors, AsPipeline: asPipeline}, args[2], args[3], func(name string) (string, error) {
		return transformOf(s, all, name, target)
	})
	return []ext.Row{{loaded, rejected}}, err
}

// transformOf returns the transform of a pipeline. It is its owner's code, so no other role runs it.
func transformOf(s ext.Session, all []*pipeline, name string, target *desc.Relation) (string, error) {
	if i := slices.IndexFunc(all, func(p *pipeline) bool { return p.name == name && p.owner == s.User().OID }); i >= 0 {
		members, err := all[i].members(s)
		if members = slices.DeleteFunc(members, func(m *member) bool { return m.target != target.OID }); err != nil || len(members) != 1 {
			return "", cmp.Or[error](err, invalid("pipeline \"%s\" has no single transform for \"%s\"", name, target.Name).WithHint("Use datapunk.resync_pipeline."))
		}
		return members[0].Transform, nil
	}
	return "", pgerr.Newf(pgerr.UndefinedObject, "the current role has no pipeline \"%s\", whose transform these rows need", name).
		WithHint("SET ROLE to its owner.")
}
