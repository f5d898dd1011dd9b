package ddl

import (
	_ "embed"
	"slices"
	"strings"
	"sync"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

//go:embed facts/command_tags.tsv
var tagFacts string

// commandTag records which event triggers a statement can fire.
type commandTag struct{ any, rewrite bool }

var commandTags = sync.OnceValue(func() map[string]commandTag {
	tags := map[string]commandTag{}
	for _, f := range types.Facts(tagFacts) {
		tags[f[0]] = commandTag{f[1] == "t", f[2] == "t"}
	}
	return tags
})

// FiresEventTriggers reports whether statements with this command tag fire event triggers.
func FiresEventTriggers(tag string) bool { return commandTags()[tag].any }

// createEventTrigger binds CREATE EVENT TRIGGER.
func (b *Binder) createEventTrigger(n *pg.CreateEventTrigStmt) (logical.Utility, error) {
	t := &desc.EventTrigger{Plain: desc.Plain{Name: n.Trigname}, Event: n.Eventname}
	if !privilege.Superuser(b.Catalog, b.User) {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to create event trigger \"%s\"", t.Name).
			WithHint("Must be superuser to create an event trigger.")
	}
	if !slices.Contains([]string{"ddl_command_start", "ddl_command_end", "sql_drop", "table_rewrite", "login"}, t.Event) {
		return nil, pgerr.Newf(pgerr.SyntaxError, "unrecognized event name \"%s\"", t.Event)
	}
	for i, w := range n.Whenclause {
		d := w.GetDefElem()
		if d.Defname != "tag" {
			return nil, pgerr.Newf(pgerr.SyntaxError, "unrecognized filter variable \"%s\"", d.Defname)
		}
		if i > 0 {
			return nil, pgerr.Newf(pgerr.SyntaxError, "filter variable \"%s\" specified more than once", d.Defname)
		}
		if t.Event == "login" {
			return nil, pgerr.New(pgerr.FeatureNotSupported, "tag filtering is not supported for login event triggers")
		}
		for _, written := range bind.Names(d.Arg.GetList().Items) {
			tag := strings.ToUpper(written)
			known, ok := commandTags()[tag]
			switch {
			case !ok:
				return nil, pgerr.Newf(pgerr.SyntaxError, "filter value \"%s\" not recognized for filter variable \"%s\"", written, d.Defname)
			case !known.any || t.Event == "table_rewrite" && !known.rewrite:
				return nil, pgerr.Newf(pgerr.FeatureNotSupported, "event triggers are not supported for %s", written)
			}
			t.Tags = append(t.Tags, tag)
		}
	}
	if b.Catalog.Find(t.Lookup()) != nil {
		return nil, pgerr.Newf(pgerr.DuplicateObject, "event trigger \"%s\" already exists", t.Name)
	}
	var err error
	t.Function, err = b.functionReturning(types.EventTrigger, bind.Names(n.Funcname))
	return &logical.CreatePlain{What: "EVENT TRIGGER", Object: t}, err
}

// alterEventTrigger binds ALTER EVENT TRIGGER … ENABLE and DISABLE.
func (b *Binder) alterEventTrigger(n *pg.AlterEventTrigStmt) (logical.Utility, error) {
	id, err := b.plainNamed(desc.ClassEventTrigger, n.Trigname)
	return &logical.AlterPlain{What: "EVENT TRIGGER", Object: id, Change: func(o desc.PlainObject) error {
		o.(*desc.EventTrigger).Enabled = n.Tgenabled[0]
		return nil
	}}, err
}
