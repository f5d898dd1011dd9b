package ddl

import (
	"math"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"

	pg "github.com/pganalyze/pg_query_go/v6"
)

func (b *Binder) createSequence(n *pg.CreateSeqStmt) (logical.Utility, error) {
	temp := n.Sequence.Relpersistence == "t" || b.inTemp(n.Sequence)
	schema, err := b.creationSchema(n.Sequence, temp)
	if err != nil {
		return nil, err
	}
	s := &logical.CreateSequence{Schema: schema, Temp: temp, Unlogged: n.Sequence.Relpersistence == "u", Name: n.Sequence.Relname, IfNotExists: n.IfNotExists, Def: sequenceOf(types.Int8)}
	if err := b.sequenceOptions(&s.Def, n.Options); err != nil {
		return nil, err
	}
	for _, o := range n.Options {
		if d := o.GetDefElem(); d.Defname == "owned_by" {
			if s.Owned, err = b.ownedBy(d, schema, b.User); err != nil {
				return nil, err
			}
		}
	}
	return s, nil
}

func (b *Binder) alterSequence(n *pg.AlterSeqStmt) (logical.Utility, error) {
	a := &logical.AlterSequence{}
	rel, missing, err := b.alterTarget(n.Sequence, n.MissingOk)
	if err != nil || missing != "" {
		a.Missing = missing
		return a, err
	}
	if rel.Kind != desc.SequenceKind {
		return nil, bind.NotSequence(rel, b.Catalog.Level())
	}
	if !privilege.Inherits(b.Catalog, b.User, rel.Owner) {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of sequence %s", rel.Name)
	}
	a.Sequence, a.Def = rel.OID, *rel.Sequence
	if err := b.sequenceChanges(&a.Def, n.Options); err != nil {
		return nil, err
	}
	for _, o := range n.Options {
		switch d := o.GetDefElem(); d.Defname {
		case "restart":
			a.Restart = restartOf(d, &a.Def)
		case "owned_by":
			if a.Owned, err = b.ownedBy(d, rel.Schema, rel.Owner); err != nil {
				return nil, err
			}
			if rel.Owned != nil {
				if t := b.Catalog.Relation(rel.Owned.OID); rel.IsIdentitySequenceOf(t) {
					return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot change ownership of identity sequence").
						WithDetail("Sequence \"%s\" is linked to table \"%s\".", rel.Name, t.Name)
				}
			}
		}
	}
	return a, nil
}

// ownedBy resolves the column of OWNED BY for a sequence with the given schema and owner. It returns OID 0 for NONE.
func (b *Binder) ownedBy(d *pg.DefElem, schema, owner types.OID) (*desc.ID, error) {
	parts := bind.Names(d.Arg.GetList().Items)
	if len(parts) == 1 {
		if parts[0] == "none" {
			return &desc.ID{}, nil
		}
		return nil, pgerr.New(pgerr.SyntaxError, "invalid OWNED BY option").WithHint("Specify OWNED BY table.column or OWNED BY NONE.")
	}
	r := &pg.RangeVar{Relname: parts[len(parts)-2], Inh: true, Location: -1}
	if len(parts) > 2 {
		r.Schemaname = parts[len(parts)-3]
	}
	t, err := b.Named(r)
	switch {
	case err != nil:
		return nil, err
	case !t.IsTable() && t.Kind != desc.ViewKind:
		e := pgerr.Newf(pgerr.WrongObjectType, "sequence cannot be owned by relation \"%s\"", t.Name)
		if t.Kind == desc.Index {
			e.WithDetail("This operation is not supported for indexes.")
		}
		return nil, e
	case t.Owner != owner:
		return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "sequence must have same owner as table it is linked to")
	case t.Schema != schema && schema != 0:
		return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "sequence must be in same schema as table it is linked to")
	}
	name := parts[len(parts)-1]
	n, _ := t.Column(name)
	if n == 0 {
		return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, t.Name)
	}
	return &desc.ID{Class: desc.ClassRelation, OID: t.OID, Sub: n}, nil
}

// sequenceOptions parses the options of a new sequence, whose type d already has.
func (b *Binder) sequenceOptions(d *desc.SequenceDef, options []*pg.Node) error {
	return b.sequenceParameters(d, options, true)
}

// sequenceChanges parses the options of ALTER SEQUENCE.
func (b *Binder) sequenceChanges(d *desc.SequenceDef, options []*pg.Node) error {
	return b.sequenceParameters(d, options, false)
}

// sequenceParameters parses START, INCREMENT and the like. Omitted options keep their values, or take defaults in a new sequence.
func (b *Binder) sequenceParameters(d *desc.SequenceDef, options []*pg.Node, fresh bool) error {
	given := map[string]*pg.DefElem{}
	for _, o := range options {
		e := o.GetDefElem()
		switch e.Defname {
		case "as", "increment", "start", "restart", "maxvalue", "minvalue", "cache", "cycle", "owned_by", "sequence_name":
		default:
			return pgerr.Unsupported("sequence option %s", e.Defname)
		}
		if given[e.Defname] != nil {
			return b.Errorf(e.Location, pgerr.SyntaxError, "conflicting or redundant options")
		}
		given[e.Defname] = e
	}
	numbers := map[string]int64{}
	for name, e := range given {
		if slices.Contains([]string{"increment", "start", "restart", "maxvalue", "minvalue", "cache"}, name) && e.Arg != nil {
			n, err := format.ParseInt(optionText(e.Arg), 64, "bigint")
			if err != nil {
				return err
			}
			numbers[name] = n
		}
	}
	// value returns a numeric option. set is false if it is absent, or is NO MINVALUE or NO MAXVALUE.
	value := func(name string) (v int64, set bool) {
		v, set = numbers[name]
		return v, set
	}
	t := b.Catalog.Type(d.Type)
	resetMax, resetMin := false, false
	if e := given["as"]; e != nil {
		var err error
		if t, _, err = b.TypeName(e.Arg.GetTypeName()); err != nil {
			return err
		}
		if t != types.Int2 && t != types.Int4 && t != types.Int8 {
			return pgerr.New(pgerr.InvalidParameterValue, "sequence type must be smallint, integer, or bigint")
		}
		if old := limitOf(b.Catalog.Type(d.Type)); !fresh {
			resetMax, resetMin = d.Max == old, d.Min == -old-1
		}
		d.Type = t.OID
	}
	limit := limitOf(t)
	if v, set := value("increment"); set {
		if d.Increment = v; v == 0 {
			return pgerr.New(pgerr.InvalidParameterValue, "INCREMENT must not be zero")
		}
	}
	if e := given["cycle"]; e != nil {
		d.Cycle = e.Arg == nil || e.Arg.GetBoolean().GetBoolval()
	}
	invalid := func(format string, args ...any) error {
		return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
	}
	if v, set := value("maxvalue"); set {
		d.Max = v
	} else if fresh || given["maxvalue"] != nil || resetMax {
		if d.Max = limit; d.Increment < 0 && !resetMax {
			d.Max = -1
		}
	}
	if d.Max > limit || d.Max < -limit-1 {
		return invalid("MAXVALUE (%d) is out of range for sequence data type %s", d.Max, b.FormatType(t))
	}
	if v, set := value("minvalue"); set {
		d.Min = v
	} else if fresh || given["minvalue"] != nil || resetMin {
		if d.Min = 1; d.Increment < 0 || resetMin {
			d.Min = -limit - 1
		}
	}
	if d.Min > limit || d.Min < -limit-1 {
		return invalid("MINVALUE (%d) is out of range for sequence data type %s", d.Min, b.FormatType(t))
	}
	if d.Min >= d.Max {
		return invalid("MINVALUE (%d) must be less than MAXVALUE (%d)", d.Min, d.Max)
	}
	if v, set := value("start"); set {
		d.Start = v
	} else if fresh {
		if d.Start = d.Min; d.Increment < 0 {
			d.Start = d.Max
		}
	}
	if d.Start < d.Min {
		return invalid("START value (%d) cannot be less than MINVALUE (%d)", d.Start, d.Min)
	}
	if d.Start > d.Max {
		return invalid("START value (%d) cannot be greater than MAXVALUE (%d)", d.Start, d.Max)
	}
	if v, set := value("cache"); set {
		if d.Cache = v; v <= 0 {
			return invalid("CACHE (%d) must be greater than zero", v)
		}
	}
	return nil
}

// limitOf returns the largest value of an integer type.
func limitOf(t *types.Type) int64 {
	switch t {
	case types.Int2:
		return math.MaxInt16
	case types.Int4:
		return math.MaxInt32
	}
	return math.MaxInt64
}
