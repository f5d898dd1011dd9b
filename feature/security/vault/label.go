package vault

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/partition"
	"datapunk/catalog/token"
	"datapunk/ext"
	"datapunk/ext/secret"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

const provider = secret.Provider

// rule is the parsed label of an encrypted column.
type rule struct {
	column         string
	key, keyColumn string // one is set
	associated     []string
	mode           mode
}

var labelSyntax = sync.OnceValues(func() (whole, names *regexp.Regexp) {
	const name = `(?:"(?:[^"]|"")+"|[\pL\pN_$-]+)`
	const list = `\(\s*` + name + `(?:\s*,\s*` + name + `)*\s*\)`
	return regexp.MustCompile(`(?i)^\s*ENCRYPT\s+WITH\s+KEY\s+(?:ID\s+|(COLUMN)\s+)?(` + name + `)(?:\s+NONCE\s+(` + name + `))?` +
		`(?:\s+ASSOCIATED\s*(` + list + `|\s` + name + `))?(?:\s+NONCE\s+(` + name + `))?(\s+DETERMINISTIC)?(?:\s+SECURITY\s+INVOKER)?\s*$`), regexp.MustCompile(name)
})

func unquote(name string) string {
	if name[0] == '"' {
		return strings.ReplaceAll(name[1:len(name)-1], `""`, `"`)
	}
	return strings.ToLower(name)
}

func parseRule(column, text string) (*rule, error) {
	whole, names := labelSyntax()
	m := whole.FindStringSubmatch(text)
	if m == nil {
		return nil, pgerr.New(pgerr.InvalidName, "invalid security label for provider \""+provider+"\"").
			WithHint("The form is ENCRYPT WITH KEY { name | ID uuid | COLUMN column } [ASSOCIATED (column, ...)] [NONCE column] [DETERMINISTIC].")
	}
	r := &rule{column: column, key: unquote(m[2]), mode: randomized}
	if m[1] != "" {
		r.key, r.keyColumn = "", r.key
	}
	r.associated = sliceutil.Map(names.FindAllString(m[4]+" "+m[3]+" "+m[5], -1), unquote)
	if m[6] != "" {
		r.mode = deterministic
	}
	return r, nil
}

func checkLabel(s ext.Session, on desc.ID, text *string) error {
	if text == nil {
		return nil
	}
	if on.Class != desc.ClassRelation || on.Sub <= 0 {
		return pgerr.Unsupported("a label of provider \"" + provider + "\" on anything but a column")
	}
	if installed, err := ext.Installed(s, secret.Extension); err != nil {
		return err
	} else if !installed {
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "encrypted columns need the extension "+secret.Extension)
	}
	_, err := parseRule("", *text)
	return err
}

func columnID(t *desc.Relation, index int) desc.ID {
	return desc.ID{Class: desc.ClassRelation, OID: t.OID, Sub: int16(index + 1)}
}

// ruleOf returns nil for a column that is not encrypted.
func ruleOf(c catalog.Snapshot, t *desc.Relation, index int) *rule {
	text, found := label.Of(c, provider, columnID(t, index))
	if !found || t.Columns[index].Dropped {
		return nil
	}
	r, _ := parseRule(t.Columns[index].Name, text) // checkLabel has accepted it
	return r
}

type rulesKey types.OID

func rulesOf(c catalog.Snapshot, t *desc.Relation) []*rule {
	return c.Memo(rulesKey(t.OID), func() any {
		var rules []*rule
		for i := range t.Columns {
			if r := ruleOf(c, t, i); r != nil {
				rules = append(rules, r)
			}
		}
		return rules
	}).([]*rule)
}

// validate checks that a table, as it is now defined, can have the rule.
func (r *rule) validate(before, c catalog.Snapshot, t *desc.Relation) error {
	refuse := func(detail string, args ...any) error {
		return pgerr.Newf(pgerr.InvalidTableDefinition, "column \"%s\" of \"%s\" cannot be encrypted with this definition", r.column, t.Name).WithDetail(detail, args...)
	}
	_, column := t.Column(r.column)
	switch {
	case t.Kind != desc.Table && t.Partition == nil, len(t.Parents) > 0, len(t.Children) > 0 && t.Partition == nil:
		return refuse("It must belong to a table without inheritance, or to the root of a partitioned table.")
	case column.Generated || column.Type != types.OIDText && column.Type != types.OIDBytea:
		return refuse("It must have type text or bytea, and must not be generated.")
	}
	for _, name := range append([]string{r.keyColumn}, r.associated...) {
		// The text of these types depends on no setting.
		stable := []string{"text", "varchar", "bytea", "uuid", "bool", "int2", "int4", "int8", "timestamptz"}
		if n, other := t.Column(name); name != "" && (other == nil || other.Generated || ruleOf(c, t, int(n)-1) != nil ||
			!slices.ContainsFunc(stable, func(name string) bool { return types.BuiltinNamed(name).OID == other.Type })) {
			return refuse("Column \"%s\" must exist, be neither encrypted nor generated, and have one of the types %s.", name, strings.Join(stable, ", "))
		}
	}
	for _, member := range t.InheritanceTree(c) {
		if conflict := r.conflict(before, c, member); conflict != "" {
			return refuse("%s", conflict)
		}
	}
	return nil
}

// conflict describes the partition key, trigger or index of a table or partition that cannot work with the rule, if there is one.
func (r *rule) conflict(before, c catalog.Snapshot, t *desc.Relation) string {
	number, _ := t.Column(r.column)
	if t.Partition != nil && slices.ContainsFunc(t.Partition.Keys, func(k desc.PartitionKey) bool { return k.Column == number }) {
		return "It must not be in a partition key."
	}
	if slices.ContainsFunc(derived.Columns(c, t), func(e derived.ColumnEdge) bool { return e.From == r.column || e.To == r.column }) {
		return "A migration that is under way copies its values."
	}
	for _, oid := range t.Triggers {
		d := c.Get(desc.ClassTrigger, oid).(*desc.TriggerDef)
		changesRows := d.Type&desc.Before != 0 && d.Type&desc.ForRow != 0 && d.Type&(desc.OnInsert|desc.OnUpdate) != 0
		// The last trigger of a migration sets only its new columns, which are never encrypted.
		if changesRows && d.Name > triggerName && d.Name != "~pgroll_up" && !strings.HasPrefix(d.Name, triggerName) {
			return fmt.Sprintf("Trigger \"%s\" could change rows after their encryption. Its name must sort before %s.", d.Name, triggerName)
		}
	}
	for _, oid := range t.Indexes {
		index := c.Relation(oid)
		if index.Index.Unique && slices.ContainsFunc(index.Index.Keys, func(k desc.IndexKey) bool { return slices.Contains(token.Columns(k.Expr), number) }) &&
			!indexedCiphertext(before, t.OID, oid, number) {
			return fmt.Sprintf("Unique index \"%s\" would compute its expression from the ciphertext.", index.Name)
		}
		if index.Index.Unique && slices.ContainsFunc(index.Index.Keys, func(k desc.IndexKey) bool { return k.Column == number }) &&
			(r.mode != deterministic || r.keyColumn != "" || r.associated != nil) {
			return fmt.Sprintf("Unique index \"%s\" needs DETERMINISTIC, one key and no associated columns.", index.Name)
		}
	}
	return ""
}

// indexedCiphertext reports whether a table already had both an index and the encryption of a column. Only what a statement adds is
// refused, so that a table of an earlier release can still be altered.
func indexedCiphertext(c catalog.Snapshot, table, index types.OID, column int16) bool {
	t := c.Relation(table)
	if t == nil || !slices.Contains(t.Indexes, index) || int(column) > len(t.Columns) {
		return false
	}
	return slices.ContainsFunc(rulesOf(c, partition.Root(c, t)), func(r *rule) bool { return r.column == t.ColumnName(column) })
}

// decryption returns the SQL expression for the column's plaintext.
func (r *rule) decryption() string {
	sql := "vault.decrypt(" + ext.QuoteName(r.column)
	for _, name := range r.associated {
		sql += ", " + ext.QuoteName(name)
	}
	return sql + ")"
}
