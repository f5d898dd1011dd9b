package vault

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/types"
)

const complianceExtension = "datapunk_compliance"

// unheldKeyID is grantedKeyID for a key that no row under a legal hold is encrypted with. It waits for holds that are being placed.
func unheldKeyID(s ext.Session, name string) (string, error) {
	id, err := grantedKeyID(s, name)
	if err != nil {
		return "", err
	}
	version, err := ext.SystemIfInstalled(s, complianceExtension, "SELECT version FROM datapunk_compliance.hold_version FOR SHARE")
	if err != nil || version == nil {
		return id, err
	}
	holds, err := s.System(`SELECT relation::oid, coalesce(json_agg(name) FILTER (WHERE name IS NOT NULL), '[]')
		FROM datapunk_compliance.held_columns LEFT JOIN json_array_elements_text(columns::json) name ON true GROUP BY 1`)
	for i := 0; i < len(holds) && err == nil; i++ {
		err = checkUnheld(s, id, types.OID(holds[i].Int(0)), holds[i].Text(1))
	}
	return id, err
}

// checkUnheld fails if a key has sealed a value in a held row of a table. columns is a JSON array of those whose values are held.
func checkUnheld(s ext.Session, key string, table types.OID, columns string) error {
	c, err := s.Catalog()
	if err != nil || c.Relation(table) == nil {
		return err
	}
	t := c.Relation(table)
	var names []string
	if err := json.Unmarshal([]byte(columns), &names); err != nil {
		return err
	}
	for _, member := range t.InheritanceTree(c) { // a hold finds later rows by their foreign keys
		for _, k := range member.ForeignKeys {
			for _, number := range k.Columns {
				if name := member.ColumnName(number); t.Number(name) != 0 {
					names = append(names, name)
				}
			}
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	held := ext.QuoteLiteral(textutil.JSON(names)) + "::pg_catalog.text"
	for _, name := range names {
		held += ", " + ext.QuoteName(name)
	}
	const wholeGroups = idSize / 3 * 3 // the bytes of the ID whose base64 does not depend on what follows
	const length = len(marker) + wholeGroups/3*4
	prefix := marker + base64.StdEncoding.EncodeToString(parseUUID(key)[:wholeGroups])
	var sealed []string
	for _, r := range rulesOf(c, t) {
		sealed = append(sealed, fmt.Sprintf("pg_catalog.substr(%s, 1, %d) OPERATOR(pg_catalog.=) %s", ext.QuoteName(r.column), length, ext.QuoteLiteral(prefix)))
	}
	if sealed == nil {
		return nil
	}
	return s.As(desc.Superuser, func() error {
		_, err := s.Run(ext.Query{
			SQL: fmt.Sprintf("SELECT 1 FROM %s WHERE (%s) AND datapunk_compliance.is_held(%d, %s) LIMIT 1", ext.QualifiedName(c, t), strings.Join(sealed, " OR "), t.OID, held),
			Each: func(ext.Row) error {
				return pgerr.Newf(pgerr.ObjectInUse, "destroying the key is blocked by a legal hold on table \"%s\"", t.Name).WithHint("See datapunk.legal_holds.")
			}})
		return err
	})
}
