package numeric

import (
	"cmp"

	"datapunk/internal/compat"
	"datapunk/internal/locale"
)

// Locales has the values of lc_numeric and lc_monetary, which templates follow. The zero value is the locale C at the default level.
type Locales struct {
	Numeric, Monetary *locale.Locale
	Level             compat.Level
}

// point is the decimal point, which only D takes from the locale.
func (t *template) point() string {
	if l := t.locales.Numeric; l != nil && t.has(flagLocalPoint) {
		return l.Point
	}
	return "."
}

// group returns the separator that a comma or G prints.
func (t *template) group(id string) string {
	switch l := t.locales.Numeric; {
	case l == nil || id == ",":
	case l.Group != "":
		return l.Group
	case t.point() == ",":
		return "."
	}
	return ","
}

// currency returns the symbol that L prints.
func (t *template) currency() string {
	if l := t.locales.Monetary; l != nil {
		return cmp.Or(l.Currency, " ")
	}
	return " "
}
