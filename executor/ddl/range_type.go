package ddl

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/sql/routine"
	"datapunk/types"
	"datapunk/types/format"
)

// createRange creates a range type, its multirange type, and their constructor functions.
func (x typeDDL) createRange(u *logical.CreateRange) error {
	t := u.Type.Clone()
	var err error
	if t.Schema, err = x.creationSchema(t.Schema, u.Temp); err != nil {
		return err
	}
	if err := x.claimTypeName(t.Schema, t.Name); err != nil {
		return err
	}
	if err := x.useTypes([]desc.Column{{Type: t.Range.Subtype}}); err != nil {
		return err
	}
	m := &desc.Type{Name: u.Multirange, Schema: t.Schema, Owner: x.User}
	if u.Multirange == "" {
		m.Name = multirangeName(t.Name)
	} else if m.Schema, err = x.creationSchema(u.MultirangeSchema, u.MultirangeTemp); err != nil {
		return err
	}
	if m.Name == t.Name && m.Schema == t.Schema {
		return pgerr.New(pgerr.UniqueViolation, "duplicate key value violates unique constraint \"pg_type_typname_nsp_index\"").
			WithDetail("Key (typname, typnamespace)=(%s, %d) already exists.", t.Name, t.Schema)
	}
	if err := x.claimTypeName(m.Schema, m.Name); err != nil {
		if e := pgerr.Of(err); e.Code == pgerr.DuplicateObject && u.Multirange == "" {
			e.WithDetail("Failed while creating a multirange type for type \"%s\".", t.Name).
				WithHint("You can manually specify a multirange type name using the \"multirange_type_name\" attribute.")
		}
		return err
	}
	t.Owner = x.User
	for _, oid := range []*types.OID{&t.Array, &m.OID, &m.Array, &t.OID, &t.Range.Cast} {
		if *oid, err = x.Writer.NewOID(x.Context); err != nil {
			return err
		}
	}
	t.Range.Multirange, m.Parts = m.OID, t.OID
	for _, f := range constructors(t, m) {
		if taken, err := x.claimName(f.Lookup()); err != nil {
			return err
		} else if taken {
			return pgerr.Newf(pgerr.DuplicateFunction, "function \"%s\" already exists with same argument types", f.Name)
		}
		if err := x.functions().addFunction(f); err != nil {
			return err
		}
		if f.Source == toMultirange {
			t.Range.CastFunc = f.OID
		}
	}
	for _, o := range []*desc.Type{t, m} {
		if err := x.addType(o); err != nil {
			return err
		}
	}
	return nil
}

// toMultirange is the prosrc of the function that converts a range to a multirange.
const toMultirange = "multirange_constructor1"

// constructors returns the constructor functions of a range type t and its multirange type m. The bootstrap superuser
// owns them.
func constructors(t, m *desc.Type) []*desc.Function {
	constructor := func(of *desc.Type, source string, args ...desc.Argument) *desc.Function {
		return &desc.Function{Name: of.Name, Schema: of.Schema, Owner: desc.Superuser, Language: routine.Internal, Source: source, Args: args, Return: of.OID,
			Strict: of == m, Volatility: 'i', Parallel: 's', Cost: 1, Depends: []desc.Need{{On: of.ID(), Kind: desc.Internal}}}
	}
	bound := desc.Argument{Type: t.Range.Subtype}
	return []*desc.Function{
		constructor(t, "range_constructor2", bound, bound),
		constructor(t, "range_constructor3", bound, bound, desc.Argument{Type: types.OIDText}),
		constructor(m, "multirange_constructor0"),
		constructor(m, toMultirange, desc.Argument{Type: t.OID}),
		constructor(m, "multirange_constructor2", desc.Argument{Type: t.Array, Mode: 'v'}),
	}
}

// multirangeName returns the default name of a range type's multirange type.
func multirangeName(name string) string {
	if before, after, ok := strings.Cut(name, "range"); ok {
		return format.ClipName(before + "multirange" + after)
	}
	const room = 52 // bytes before the suffix
	return format.ClipName(name[:min(len(name), room)] + "_multirange")
}
