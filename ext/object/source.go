package object

import (
	"fmt"
	"slices"

	"datapunk/catalog"
	storage "datapunk/executor/table"
	"datapunk/ext"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Source is a state of a database from which objects are read, whoever owns them.
type Source struct {
	Session ext.Session
	Catalog catalog.Snapshot
	// View has the rows. If it is nil, they are the latest committed ones and the transaction's own.
	View kv.View
}

// Current returns the session's database as it is now.
func Current(s ext.Session) (Source, error) {
	c, err := s.Catalog()
	return Source{Session: s, Catalog: c}, err
}

// List returns the objects of the session's database.
func List(s ext.Session) ([]*Object, error) {
	src, err := Current(s)
	if err != nil {
		return nil, err
	}
	return src.List()
}

// List returns the objects of all kinds that are not internal.
func (src Source) List() (all []*Object, err error) {
	for _, k := range Kinds(src.Catalog) {
		if !k.Internal {
			found, err := src.objects(k)
			if err != nil {
				return nil, err
			}
			all = append(all, found...)
		}
	}
	return all, nil
}

// objects returns the objects of a kind, which may be nil, with their definitions. Equal names are numbered.
func (src Source) objects(k *Kind) (list []*Object, err error) {
	counts := map[string]int{}
	err = src.each(k, ext.DefinitionState, func(o *Object, r row) error {
		if r.table != k.root() {
			o.parts = append(o.parts, r)
			return nil
		}
		if counts[o.Name]++; counts[o.Name] > 1 {
			o.Name += fmt.Sprint(" #", counts[o.Name])
		}
		list = append(list, o)
		return nil
	})
	return list, err
}

// each visits the rows of a kind's root, and of its parts up to a class.
func (src Source) each(k *Kind, upTo ext.StateClass, visit func(*Object, row) error) error {
	for c := newCursor(k, upTo); !c.done(); {
		if err := c.next(src, visit); err != nil {
			return err
		}
	}
	return nil
}

// cursor reads the tables of a kind in order, and finds the object of each row. It holds no resources between batches.
type cursor struct {
	tables []*table
	resume []byte
	owners map[linkKey]*Object
}

// linkKey is a value that parts link to.
type linkKey struct {
	table         *table
	column, value string
}

func (r row) target(l ext.Link) linkKey {
	return linkKey{r.kind.table(l.Table), l.Key, r.values[l.Column]}
}

func newCursor(k *Kind, upTo ext.StateClass) *cursor {
	c := &cursor{owners: map[linkKey]*Object{}}
	if k != nil {
		c.tables = slices.DeleteFunc(slices.Clone(k.tables), func(t *table) bool { return t != k.root() && t.Class > upTo && t.References == nil })
	}
	return c
}

func (c *cursor) done() bool { return len(c.tables) == 0 }

// next visits a batch of rows of one table.
func (c *cursor) next(src Source, visit func(*Object, row) error) (err error) {
	var records []ext.Record
	t := c.tables[0]
	if records, c.resume, err = src.read(t, c.resume); len(records) == 0 {
		c.tables = c.tables[1:]
	}
	for i := 0; i < len(records) && err == nil; i++ {
		if r := (row{t, records[i]}); t != t.kind.root() {
			err = c.found(c.owners[r.target(t.Links[0])], r, visit)
		} else if t.kind.Is == nil || t.kind.Is(r.values) {
			err = c.found(t.kind.newObject(r.values), r, visit)
		}
	}
	return err
}

func (c *cursor) found(o *Object, r row, visit func(*Object, row) error) error {
	if o == nil {
		return nil
	}
	for _, part := range c.tables[1:] {
		if l := part.Links[0]; r.kind.table(l.Table) == r.table {
			c.owners[linkKey{r.table, l.Key, r.values[l.Key]}] = o
		}
	}
	return visit(o, r)
}

// read returns the batch of a table's rows that begins at a key, and the key of the next.
func (src Source) read(t *table, from []byte) (records []ext.Record, next []byte, err error) {
	const batchRows = 1000
	ctx, view := src.Session.Context(), src.View
	if view == nil {
		src.Session.Store().NextCommand()
		if view, err = src.Session.Store().Newest(ctx); err != nil {
			return nil, nil, err
		}
		defer view.Close()
	}
	stored, err := storage.Open(t.relation, src.Catalog)
	if err != nil {
		return nil, nil, err
	}
	span := stored.Storage().Span()
	if from != nil {
		span.Start = from
	}
	scanner, batch := view.Scan(span, kv.ScanOptions{}), kv.Batch{}
	defer scanner.Close()
	if err := scanner.Next(ctx, &batch, batchRows); err != nil {
		return nil, nil, err
	}
	const batchBytes = 1 << 20
	style := textStyle(src.Session)
	for i, size := 0, 0; i < batch.Len() && size < batchBytes; i++ {
		r, err := decode(src.Session.Store(), stored, style, batch.Value(i))
		if err != nil {
			return nil, nil, err
		}
		for _, value := range r {
			size += len(value)
		}
		records, next = append(records, r), append(slices.Clip(batch.Key(i)), 0)
	}
	return records, next, nil
}

func decode(txn kv.Txn, t *storage.Table, style *format.Context, stored []byte) (ext.Record, error) {
	var numbers []int16
	var values []*vector.Vector
	all, _ := t.Row()
	for i, c := range t.Desc.Columns {
		if !c.Dropped && !c.Generated {
			numbers, values = append(numbers, int16(i+1)), append(values, vector.New(all[i].Type, 1))
		}
	}
	if err := t.Decode(txn, stored, numbers, values, 0); err != nil {
		return nil, err
	}
	r := ext.Record{}
	for i, v := range values {
		switch name := t.Desc.ColumnName(numbers[i]); {
		case v.Null(0):
		case oidClasses[v.Type.OID] != 0:
			r[name] = fmt.Sprint(types.OID(vector.Of[int64](v)[0]))
		default:
			r[name] = string(format.AppendText(nil, style, v, 0))
		}
	}
	return r, nil
}

// textStyle is the format of records, which no setting changes.
func textStyle(s ext.Session) *format.Context {
	return &format.Context{Datetime: &datetime.Style{}, ExtraFloatDigits: 1, Names: s.Env().Format.Names}
}
