package pgmeta

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
)

// The type Database has the shape that supabase-js expects.

const typeScriptHelpers = `
type SchemaName = Exclude<keyof Database, "__InternalSupabase">
type SchemaOf<S> = S extends { schema: infer N extends SchemaName } ? Database[N] : Database[Extract<SchemaName, "public">]
type Kind = "Tables" | "Views" | "Enums" | "CompositeTypes"
type Members<S, K extends Kind> = SchemaOf<S> extends infer D ? (K extends keyof D ? D[K] : never) : never
type Names<S, K extends Kind> = K extends Kind ? keyof Members<S, K> : never
type Selector<K extends Kind> = Names<string, K> | { schema: SchemaName }
type Member<S, N, K extends Kind> = K extends Kind ? Members<S, K>[(S extends string ? S : N) & keyof Members<S, K>] : never
type Part<T, P extends string> = T extends Record<P, infer R> ? R : never

export type Tables<S extends Selector<"Tables" | "Views">, N extends Names<S, "Tables" | "Views"> = never> = Part<Member<S, N, "Tables" | "Views">, "Row">
export type TablesInsert<S extends Selector<"Tables">, N extends Names<S, "Tables"> = never> = Part<Member<S, N, "Tables">, "Insert">
export type TablesUpdate<S extends Selector<"Tables">, N extends Names<S, "Tables"> = never> = Part<Member<S, N, "Tables">, "Update">
export type Enums<S extends Selector<"Enums">, N extends Names<S, "Enums"> = never> = Member<S, N, "Enums">
export type CompositeTypes<S extends Selector<"CompositeTypes">, N extends Names<S, "CompositeTypes"> = never> = Member<S, N, "CompositeTypes">
`

var plainKey = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

func key(name string) string {
	switch {
	case name == "__proto__": // which sets the prototype of an object literal
		return `["__proto__"]`
	case plainKey.MatchString(name):
		return name
	}
	return textutil.JSON(name)
}

// block returns members in braces, one on each line.
func block(members ...string) string {
	if len(members) == 0 {
		return "{ [_ in never]: never }"
	}
	return "{\n  " + strings.ReplaceAll(strings.Join(members, "\n"), "\n", "\n  ") + "\n}"
}

func blockOf[T any](list []T, member func(T) string) string {
	return block(sliceutil.Map(list, member)...)
}

func stringList(list []string) string {
	return "[" + textutil.Commas(list, func(label string) string { return textutil.JSON(label) }) + "]"
}

func enumUnion(t *typeModel) string {
	labels := sliceutil.Map(t.Labels, func(label string) string { return textutil.JSON(label) })
	return strings.Join(labels, " | ") + textutil.When(labels == nil, "never")
}

type typeScript struct {
	*model
	oneToOne bool
}

func (g typeScript) typeName(oid int64) string {
	t := g.resolve(oid)
	path := func(kind string) string {
		return "Database[" + textutil.JSON(t.Schema) + `]["` + kind + `"][` + textutil.JSON(t.Name) + "]"
	}
	switch {
	case t.Element != 0:
		if element := g.typeName(t.Element); !strings.Contains(element, " | ") {
			return element + "[]"
		}
		return "(" + g.typeName(t.Element) + ")[]"
	case t.IsEnum && t.chosen:
		return path("Enums")
	case t.IsEnum:
		return enumUnion(t)
	case t.relation == nil:
		return scalarOf(t).typescript
	case t.relation.Kind == "c":
		return path("CompositeTypes")
	case t.relation.Kind == "v" || t.relation.Kind == "m":
		return path("Views") + `["Row"]`
	}
	return path("Tables") + `["Row"]`
}

// row returns the type of a row for Row, Insert or Update.
func (g typeScript) row(r *relationModel, use string) string {
	var members []string
	for _, c := range r.Columns {
		if use != "Row" && c.Generated {
			members = append(members, key(c.Name)+"?: never")
			continue
		}
		optional := use == "Update" || use == "Insert" && (c.Nullable || c.HasDefault)
		members = append(members, key(c.Name)+textutil.When(optional, "?")+": "+g.typeName(c.Type)+textutil.When(c.Nullable, " | null"))
	}
	return block(members...)
}

func (g typeScript) relation(r *relationModel) string {
	members := []string{"Row: " + g.row(r, "Row")}
	if r.Updatable || r.Kind != "v" && r.Kind != "m" {
		members = append(members, "Insert: "+g.row(r, "Insert"), "Update: "+g.row(r, "Update"))
	}
	var keys []string
	for _, k := range r.Keys {
		fields := []string{"foreignKeyName: " + textutil.JSON(k.Name), "columns: " + stringList(k.Columns),
			"referencedRelation: " + textutil.JSON(k.Target), "referencedColumns: " + stringList(k.TargetColumns)}
		if g.oneToOne {
			fields = append(fields, "isOneToOne: "+strconv.FormatBool(k.OneToOne))
		}
		keys = append(keys, block(fields...))
	}
	return key(r.Name) + ": " + block(append(members, "Relationships: ["+strings.Join(keys, ", ")+"]")...)
}

// signature returns the type of a function, or nothing if it cannot be called with named arguments.
func (g typeScript) signature(f *functionModel) string {
	var in, out, names []string
	for i, a := range f.Args {
		if a.Mode != "out" && a.Mode != "table" {
			in, names = append(in, key(a.Name)+textutil.When(a.HasDefault, "?")+": "+g.typeName(a.Type)), append(names, a.Name)
		}
		if a.Mode != "in" && a.Mode != "variadic" {
			out = append(out, key(a.Name+textutil.When(a.Name == "", "column"+strconv.Itoa(i+1)))+": "+g.typeName(a.Type))
		}
	}
	if len(names) > 1 && slices.Contains(names, "") {
		return ""
	}
	args, returns := "never", g.typeName(f.Returns)
	if in != nil {
		args = block(in...)
	}
	if len(out) > 1 || len(out) == 1 && f.ReturnsSet {
		returns = block(out...)
	} else if f.ReturnsSet && strings.Contains(returns, " | ") {
		returns = "(" + returns + ")"
	}
	return block("Args: "+args, "Returns: "+returns+textutil.When(f.ReturnsSet, "[]"))
}

// functions gives each name the union of its overloads.
func (g typeScript) functions(list []*functionModel) string {
	var members []string
	last := ""
	for _, f := range list {
		switch signature := g.signature(f); {
		case signature == "":
		case f.Name == last:
			members[len(members)-1] += " | " + signature
		default:
			members, last = append(members, key(f.Name)+": "+signature), f.Name
		}
	}
	return block(members...)
}

func generateTypeScript(m *model, oneToOne bool, postgrestVersion string) string {
	g := typeScript{m, oneToOne}
	var schemas []string
	if postgrestVersion != "" {
		schemas = append(schemas, "__InternalSupabase: "+block("PostgrestVersion: "+textutil.JSON(postgrestVersion)))
	}
	var constants strings.Builder
	for _, s := range m.schemas {
		schemas = append(schemas, key(s.Name)+": "+block("Tables: "+blockOf(s.tables, g.relation), "Views: "+blockOf(s.views, g.relation),
			"Functions: "+g.functions(s.functions), "Enums: "+blockOf(s.enums, func(t *typeModel) string { return key(t.Name) + ": " + enumUnion(t) }),
			"CompositeTypes: "+blockOf(s.composites, func(r *relationModel) string { return key(r.Name) + ": " + g.row(r, "Row") })))
		constants.WriteString("  " + key(s.Name) + ": { Enums: {" + textutil.Commas(s.enums, func(t *typeModel) string { return key(t.Name) + ": " + stringList(t.Labels) }) + "} },\n")
	}
	return "export type Json = string | number | boolean | null | { [key: string]: Json | undefined } | Json[]\n\nexport type Database = " + block(schemas...) + "\n" +
		typeScriptHelpers + "\nexport const Constants = {\n" + constants.String() + "} as const\n"
}
