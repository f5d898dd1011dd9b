package object

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// comparable returns the columns of a row up to a class, by name, and without the keys that number or link objects in one database.
func (r row) comparable(related catalog.Snapshot, upTo ext.StateClass) ext.Record {
	values := r.withNames(r.values, related)
	if r.table == r.kind.root() {
		delete(values, r.kind.localKey(r.values))
	}
	maps.DeleteFunc(values, func(column, _ string) bool {
		return r.classOf(column) > upTo || slices.ContainsFunc(r.Links, func(l ext.Link) bool { return l.Column == column && l.Table == "" })
	})
	return values
}

// definitionParts returns the definition's rows by table, in a fixed order.
func (o *Object) definitionParts() map[string][]ext.Record {
	parts := map[string][]ext.Record{}
	for _, r := range o.parts {
		if r.Class == ext.DefinitionState {
			parts[r.Name] = append(parts[r.Name], r.comparable(o.Kind.catalog, ext.DefinitionState))
		}
	}
	for _, rows := range parts {
		slices.SortFunc(rows, func(a, b ext.Record) int { return strings.Compare(toJSON(a), toJSON(b)) })
	}
	return parts
}

// Definition returns the statement that creates the object, or that gives an existing one its definition. It is empty for an
// object that only its own function can create.
func (o *Object) Definition() string {
	if !o.Kind.definable() || o.Kind.Merge != ext.MergeThreeWay {
		return ""
	}
	args := []string{o.Kind.Name, toJSON(o.rows()[0].comparable(o.Kind.catalog, ext.DefinitionState))}
	if parts := o.definitionParts(); len(parts) > 0 {
		args = append(args, toJSON(parts))
	}
	return call("define_object", args...)
}

func (k *Kind) definable() bool { return !k.Internal && k.Root.Class == ext.DefinitionState }

func call(function string, args ...string) string {
	for i, arg := range args {
		if args[i] = ext.QuoteLiteral(arg); !strings.Contains(arg, `\`) {
			args[i] = strings.TrimPrefix(args[i], "E")
		}
	}
	return "SELECT datapunk." + function + "(" + strings.Join(args, ", ") + ")"
}

// define is datapunk.define_object.
func define(s ext.Session, args ext.Row) (any, error) {
	var root ext.Record
	var parts map[string][]ext.Record
	if json.Unmarshal([]byte(args.Text(1)), &root) != nil || root == nil || args[2] != nil && json.Unmarshal([]byte(args.Text(2)), &parts) != nil {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "invalid definition of an object").WithHint("See the definitions in datapunk.objects.")
	}
	extension, declared := declaration(args.Text(0))
	if declared == nil || declared.Query != "" || !(&Kind{ObjectKind: declared}).definable() || declared.Merge != ext.MergeThreeWay {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "objects of kind \"%s\" cannot be defined with this function", args.Text(0))
	} else if err := checkRestorer(s); err != nil {
		return nil, err
	}
	c, err := newCopier(s, extension, declared.Name)
	if err != nil {
		return nil, err
	}
	o, err := c.defineRoot(root)
	if err != nil {
		return nil, err
	}
	return nil, c.defineParts(o, parts)
}

func (c *copier) defineRoot(definition ext.Record) (*Object, error) {
	root := c.kind.root()
	serial := c.kind.localKey(definition)
	for column := range definition {
		if root.typeOf(column) == 0 || root.classOf(column) != ext.DefinitionState || column == serial {
			return nil, pgerr.Newf(pgerr.UndefinedColumn, "%s has no property \"%s\"", indefinite(c.kind.Name), column)
		}
	}
	if root.Owner != "" && definition[root.Owner] == "" {
		definition[root.Owner] = c.s.User().Name
	}
	values, err := root.withOIDs(definition)
	if err != nil {
		return nil, err
	}
	o, err := find(c.s, c.kind.Name, c.kind.newObject(values).Name)
	if err == nil && c.kind.replaces(o.Row, values) {
		if err := o.dropReplaced(c.s); err != nil {
			return nil, err
		}
		o = nil
	}
	if o == nil && (err == nil || pgerr.Is(err, pgerr.UndefinedObject)) {
		if o, err = c.create(definition); err != nil {
			return nil, err
		}
		return o, o.warnIfPaused(c.s)
	} else if err != nil {
		return nil, err
	}
	return o, o.revise(c.s, definition, func(column string) bool { return root.classOf(column) == ext.DefinitionState && column != serial })
}

// dropReplaced makes way for an object of the same name that cannot use this one's progress.
func (o *Object) dropReplaced(s ext.Session) error {
	if err := o.checkDrop(s); err != nil {
		return err
	}
	notify(s, "NOTICE", "%s is replaced, along with its progress", o)
	return o.Drop(s)
}

// revise gives some columns of the root row the values of a record that has names for OIDs.
func (o *Object) revise(s ext.Session, from ext.Record, wanted func(column string) bool) error {
	from, values := maps.Clone(from), maps.Clone(o.Row)
	maps.DeleteFunc(from, func(column, _ string) bool { return !wanted(column) })
	maps.DeleteFunc(values, func(column, _ string) bool { return wanted(column) })
	from, err := o.Kind.root().withOIDs(from)
	if err != nil {
		return err
	} else if err := o.checkOwner(s); err != nil {
		return err
	}
	maps.Copy(values, from)
	revised := o.Kind.newObject(values)
	if err := revised.checkNew(s); err != nil {
		return err
	} else if o.Kind.catalog.Role(revised.Owner) == nil {
		return pgerr.Newf(pgerr.UndefinedObject, "the owner of %s does not exist", o)
	} else if _, err := LockRole(s, revised.Owner); err != nil {
		return err
	} else if err := revised.lockReferences(s, revised.rows()[0]); err != nil {
		return err
	}
	return revised.rows()[0].checked(s, func(s ext.Session) error { return o.save(s, values) })
}

func (c *copier) defineParts(o *Object, parts map[string][]ext.Record) error {
	existing := o.definitionParts()
	for _, t := range c.kind.tables[1:] {
		rows := parts[t.Name]
		if t.Class != ext.DefinitionState {
			continue
		} else if delete(parts, t.Name); slices.EqualFunc(rows, existing[t.Name], maps.Equal) {
			continue
		} else if t.Progress != nil && existing[t.Name] != nil {
			return pgerr.Unsupported("redefining %s of %s", t.Name, o)
		}
		err := o.clear(c.s, []*table{t})
		for i := 0; i < len(rows) && err == nil; i++ {
			err = c.addPart(o, t.Name, rows[i])
		}
		if err != nil {
			return err
		}
	}
	if len(parts) > 0 {
		return pgerr.Newf(pgerr.UndefinedObject, "%s has no part \"%s\"", indefinite(c.kind.Name), slices.Sorted(maps.Keys(parts))[0])
	}
	return nil
}

// Step is a statement of a schema diff.
type Step struct{ Object, SQL string }

// Diff returns the statements that give one database the objects of another: those that precede the DDL, and those that follow it.
// It warns of the differences that it has to leave out.
func Diff(from, to Source) (drops, definitions []Step, err error) {
	have, err := from.List()
	if err != nil {
		return nil, nil, err
	}
	want, err := to.List()
	add := func(steps *[]Step, o *Object, sql string) {
		switch {
		case !o.Kind.definable() || o.Kind.Merge == ext.MergeSkipped:
		case !o.Visible(from.Session):
			notify(from.Session, "WARNING", "%s of another role differs, and is left out", indefinite(o.Kind.Name))
		case o.Kind.Merge == ext.MergeRefused:
			notify(from.Session, "WARNING", "%s differs, and is left out", o)
		default:
			*steps = append(*steps, Step{o.String(), sql})
		}
	}
	wanted, existing := byName(want, to.Catalog), byName(have, to.Catalog)
	for _, name := range slices.Sorted(maps.Keys(existing)) {
		if o := existing[name]; wanted[name] == nil {
			add(&drops, o, call("drop_object", o.Kind.Name, o.Name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if o := wanted[name]; existing[name] == nil || existing[name].Definition() != o.Definition() {
			add(&definitions, o, o.Definition())
		}
	}
	return drops, definitions, err
}

// byName indexes objects by the names that they would have in a related catalog.
func byName(objects []*Object, related catalog.Snapshot) map[string]*Object {
	index := map[string]*Object{}
	for _, o := range objects {
		index[o.Kind.Name+" "+o.nameIn(related)+strings.TrimPrefix(o.Name, o.nameIn(o.Kind.catalog))] = o
	}
	return index
}
