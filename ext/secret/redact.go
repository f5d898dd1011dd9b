package secret

import (
	"regexp"
	"sync"

	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/redact"
)

var writes = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?i)\b(insert|update)\b`) })

// HasPlaintext reports whether the constants or parameters of a statement may be values for encrypted columns.
func HasPlaintext(c catalog.Snapshot, sql string) bool {
	return NamesEncryptedTable(c, sql) && writes().MatchString(sql)
}

// RedactStatement is redact.Statement that also knows the encrypted columns of a database.
func RedactStatement(h ext.Host, database, sql string) string {
	if c, err := h.Catalog(database); err == nil && HasPlaintext(c, sql) {
		return redact.Constants(sql)
	}
	return redact.Statement(sql)
}

// RedactError does the same for the error of a statement, which may be nil.
func RedactError(h ext.Host, database, sql string, failure error) error {
	if failure == nil {
		return nil
	}
	e := pgerr.Of(failure)
	if c, err := h.Catalog(database); err == nil && HasPlaintext(c, sql+";"+e.InternalQuery+";"+e.Where) {
		return redact.Values(e, sql)
	}
	return redact.Error(e, sql)
}
