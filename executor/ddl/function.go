package ddl

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/sql/routine"
	"datapunk/types"
)

// functionDDL creates and alters functions, procedures and aggregates.
type functionDDL struct{ authorizer }

// createFunction runs CREATE [OR REPLACE] for a function, procedure or aggregate.
func (x functionDDL) createFunction(u *logical.CreateFunction) error {
	f := u.Function.Clone()
	if u.Shell != nil {
		if err := x.userTypes().createType(u.Shell); err != nil {
			return err
		}
		f.Return = x.Writer.Snapshot().TypeNamed(u.Shell.Type.Schema, u.Shell.Type.Name).OID
	}
	if err := x.mayCreate(f.Schema); err != nil {
		return err
	}
	if err := x.checkConfig(f.Config); err != nil {
		return err
	}
	taken, err := x.claimName(f.Lookup())
	if err != nil {
		return err
	}
	var uses []desc.Column
	for _, a := range append(f.Args[:len(f.Args):len(f.Args)], desc.Argument{Type: f.Return}) {
		if t := x.Writer.Snapshot().Type(a.Type); t != nil && t.OID >= desc.FirstUser {
			uses = append(uses, desc.Column{Type: a.Type})
		}
	}
	if err := x.useTypes(uses); err != nil {
		return err
	}
	if f.Leakproof && !x.currentRole().Superuser {
		return pgerr.New(pgerr.InsufficientPrivilege, "only superuser can define a leakproof function")
	}
	if f.Language >= desc.FirstUser { // an extension provides the language, and has the same OID
		f.Depends = append(slices.Clip(f.Depends), desc.Need{On: desc.ID{Class: desc.ClassExtension, OID: f.Language}})
	}
	if f.Library == "" && f.Language != routine.Internal {
		f.Level = x.Writer.Snapshot().Level()
	}
	f.Owner = x.User
	if taken {
		old := x.Writer.Snapshot().Find(f.Lookup()).(*desc.Function)
		if err := cmp.Or(x.checkReplacement(f, old, u.Replace), x.checkExtensionMember(old.ID(), replaceOthers)); err != nil {
			return err
		}
		f.OID, f.Owner = old.OID, old.Owner
		err = x.Writer.Put(x.Context, f)
	} else {
		err = x.addFunction(f)
	}
	if err != nil {
		return err
	}
	return x.checkBody(f)
}

// addFunction stores a new function, with its owner's default privileges.
func (x functionDDL) addFunction(f *desc.Function) error {
	var err error
	if f.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	if list := x.grants().initialGrants(f.Owner, f.Schema, 'f'); list != nil {
		if err := x.Writer.Put(x.Context, &desc.ObjectGrants{On: f.ID(), Grants: list}); err != nil {
			return err
		}
	}
	return x.Writer.Put(x.Context, f)
}

// checkBody validates a function's body under the function's own settings, unless check_function_bodies is off. The
// body may call the function itself.
func (x functionDDL) checkBody(f *desc.Function) error {
	if !setting.CheckFunctionBodies.In(x.Env.Settings) || f.Language == routine.Internal || f.Language == routine.C || f.Body != nil {
		return nil
	}
	if f.Config != nil {
		leave, err := x.Under(f.Config)
		if err != nil {
			return err
		}
		defer leave()
	}
	b := x.env.Bind(f.Source, x.Writer.Snapshot(), nil, false)
	if f.Language == routine.PLpgSQL || f.Language >= desc.FirstUser {
		return x.CheckProcedure(b.Functions.Func(f.OID), x.Text)
	}
	r, ok := b.RoutineOf(b.Functions.Func(f.OID))
	if !ok {
		_, err := bind.Body(b.Functions.Func(f.OID), b.Backslashes)
		return err
	}
	if err := b.Check(r); err != nil {
		return pgerr.Of(err).WithWhere("SQL function \"%s\"", f.Name)
	}
	return x.lockUses(b.Uses())
}

// checkReplacement checks that f may replace the function old without breaking its callers.
func (x functionDDL) checkReplacement(f, old *desc.Function, replace bool) error {
	shown := x.functionName(old)
	fixed := func(format string, args ...any) *pgerr.Error {
		return pgerr.Newf(pgerr.InvalidFunctionDefinition, format, args...).WithHint("Use DROP %s %s first.", strings.ToUpper(routineWord(old)), shown)
	}
	switch {
	case !replace:
		return pgerr.Newf(pgerr.DuplicateFunction, "function \"%s\" already exists with same argument types", f.Name)
	case x.checkOwner(old.ID()) != nil:
		return x.checkOwner(old.ID())
	case f.Kind != old.Kind:
		return pgerr.New(pgerr.WrongObjectType, "cannot change routine kind").WithDetail("\"%s\" is %s.", f.Name, map[byte]string{'p': "a procedure", 'a': "an aggregate function", 'w': "a window function", 0: "a function"}[old.Kind])
	case f.Return != old.Return || f.Set != old.Set:
		if f.Kind == 'p' {
			return fixed("cannot change whether a procedure has output parameters")
		}
		return fixed("cannot change return type of existing function")
	}
	results := func(f *desc.Function) (list []desc.Argument) {
		for _, a := range f.Args {
			if a.Mode != 0 && a.Mode != 'v' {
				a.Default, a.Mode = "", 0
				list = append(list, a)
			}
		}
		return list
	}
	if f.Return == types.OIDRecord && !slices.Equal(results(f), results(old)) {
		return fixed("cannot change return type of existing function").WithDetail("Row type defined by OUT parameters is different.")
	}
	inputs := func(f *desc.Function) (list []desc.Argument) {
		for _, a := range f.Args {
			if a.Input() {
				list = append(list, a)
			}
		}
		return list
	}
	was, is := inputs(old), inputs(f)
	for i := range was {
		if was[i].Name != "" && was[i].Name != is[i].Name {
			return fixed("cannot change name of input parameter \"%s\"", was[i].Name)
		}
		if was[i].Default != "" && is[i].Default == "" {
			return fixed("cannot remove parameter defaults from existing function")
		}
	}
	return nil
}

func routineWord(f *desc.Function) string {
	switch f.Kind {
	case 'p':
		return "procedure"
	case 'a':
		return "aggregate"
	}
	return "function"
}

// changeFunction locks a function, checks its ownership, and replaces it by a changed copy.
func (x functionDDL) changeFunction(id desc.ID, fn func(*desc.Function) error) error {
	f, err := x.lockFunction(id.OID, kv.ShareRowExclusive)
	if err != nil {
		return err
	}
	if err := x.checkOwner(f.ID()); err != nil {
		return err
	}
	f = f.Clone()
	if err := fn(f); err != nil {
		return err
	}
	return x.Writer.Put(x.Context, f)
}

func (x functionDDL) alterFunction(u *logical.AlterFunction) error {
	if err := x.checkOwnerAs(u.Object, u.Word, u.Called); err != nil {
		return err
	}
	return x.changeFunction(u.Object, func(f *desc.Function) error {
		if err := u.Change(f); err != nil {
			return err
		}
		if f.Leakproof && !x.currentRole().Superuser {
			return pgerr.New(pgerr.InsufficientPrivilege, "only superuser can define a leakproof function")
		}
		return x.checkConfig(f.Config)
	})
}

// checkConfig validates a function's SET clauses and canonicalizes their names in place. A name without a value stands
// for FROM CURRENT.
func (x functionDDL) checkConfig(list []string) error {
	for i, c := range list {
		name, value, given := strings.Cut(c, "=")
		if !given {
			var err error
			if value, _, err = x.Env.Settings.Get(name, false); err != nil {
				return err
			}
		}
		usual, err := x.CheckSetting(name, &value)
		if err != nil {
			return err
		}
		list[i] = usual + "=" + value
	}
	return nil
}

func (x functionDDL) renameFunction(u *logical.Rename) error {
	return x.changeFunction(u.Object, func(f *desc.Function) error {
		f.Name = u.New
		return cmp.Or(x.mayCreate(f.Schema), x.claimFunctionName(f))
	})
}

func (x functionDDL) moveFunction(u *logical.SetSchema) error {
	if f, ok := x.Writer.Snapshot().Get(u.Object.Class, u.Object.OID).(*desc.Function); ok && f.Schema == u.Schema {
		return nil // as in PostgreSQL, moving to the current schema needs no privileges
	}
	return x.changeFunction(u.Object, func(f *desc.Function) error {
		if f.Schema == u.Schema {
			return nil
		}
		f.Schema = u.Schema
		return x.claimFunctionName(f)
	})
}

// claimFunctionName locks the new signature of a function, and returns an error if it is taken.
func (x functionDDL) claimFunctionName(f *desc.Function) error {
	taken, err := x.claimName(f.Lookup())
	if err != nil || !taken {
		return err
	}
	name := x.functionName(f)
	return pgerr.Newf(pgerr.DuplicateFunction, "function %s already exists in schema \"%s\"", name[strings.LastIndex(name[:strings.Index(name, "(")], ".")+1:], x.Writer.Snapshot().Schema(f.Schema).Name)
}

func (x functionDDL) setFunctionOwner(f *desc.Function, owner types.OID) error {
	if err := x.mayChangeOwner(owner, f.Schema); err != nil {
		return err
	}
	return x.changeFunction(f.ID(), func(f *desc.Function) error {
		from := f.Owner
		f.Owner = owner
		return x.grants().reownGrants(f.ID(), from, owner)
	})
}
