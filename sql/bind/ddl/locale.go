package ddl

import (
	"cmp"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/collate"
)

func errRulesNeedICU() error {
	return pgerr.New(pgerr.InvalidObjectDefinition, "ICU rules cannot be specified unless locale provider is ICU")
}

// setICULocale completes a collation of the provider icu.
func (b *Binder) setICULocale(c *desc.Collation, locale string) error {
	if !collate.Understood(locale) {
		return pgerr.Unsupported("the ICU locale \"%s\"", locale)
	}
	if tag := collate.LanguageTag(locale); tag != locale && compat.CanonicalICULocales.In(b.Catalog.Level()) {
		if b.Format.Notice != nil {
			e := pgerr.Newf(pgerr.SuccessfulCompletion, "using standard form \"%s\" for ICU locale \"%s\"", tag, locale)
			e.Severity = "NOTICE"
			b.Format.Notice(e)
		}
		locale = tag
	}
	if c.Locale, c.Version = collate.ExplicitFlags(locale), collate.Version; c.Locale != locale {
		c.Tag = locale
	}
	for _, old := range collate.All() {
		if old.Provider == 'i' && !collate.IsNewer(old.OID) && (old.ICULocale == locale || old.ICULocale == "und" && c.Like == 0) {
			c.Like = types.OID(old.OID)
		}
	}
	return nil
}

// setBuiltinLocale completes a collation of the provider builtin.
func setBuiltinLocale(c *desc.Collation, locale string) (err error) {
	c.Like, c.Version = collate.OIDCUTF8, collate.BuiltinVersion
	if c.Locale, err = builtinLocale(locale); c.Locale == collate.ASCIIOnly {
		c.Encoding = -1
	}
	return err
}

// builtinLocale returns the canonical name of a locale of the provider builtin.
func builtinLocale(name string) (string, error) {
	switch name {
	case collate.ASCIIOnly, collate.UnicodeSimple, collate.UnicodeFast:
		return name, nil
	case "C.UTF8":
		return collate.UnicodeSimple, nil
	}
	return "", pgerr.Newf(pgerr.WrongObjectType, "invalid locale name \"%s\" for builtin provider", name)
}

// databaseProvider checks the locale options of CREATE DATABASE, and returns desc.Database.Builtin.
func databaseProvider(options map[string]string, template *desc.Database) (string, error) {
	provider := "libc"
	if template.Builtin != "" {
		provider = "builtin"
	}
	locale := cmp.Or(options["builtin_locale"], options["locale"], template.Builtin)
	switch provider = strings.ToLower(cmp.Or(options["locale_provider"], provider)); {
	case provider == "icu":
		return "", pgerr.Unsupported("locale provider \"%s\"", provider)
	case provider != "libc" && provider != "builtin":
		return "", pgerr.Newf(pgerr.InvalidObjectDefinition, "unrecognized locale provider: %s", provider)
	case options["icu_locale"] != "":
		return "", pgerr.New(pgerr.InvalidObjectDefinition, "ICU locale cannot be specified unless locale provider is ICU")
	case options["icu_rules"] != "":
		return "", errRulesNeedICU()
	case provider == "libc" && options["builtin_locale"] != "":
		return "", pgerr.New(pgerr.InvalidObjectDefinition, "BUILTIN_LOCALE cannot be specified unless locale provider is builtin")
	case provider == "libc":
		return "", nil
	case locale == "":
		return "", pgerr.New(pgerr.InvalidParameterValue, "LOCALE or BUILTIN_LOCALE must be specified")
	case locale == collate.UnicodeFast:
		return "", pgerr.Unsupported("a database with locale %s", locale).WithHint("Use C.UTF-8, which has the same order.")
	}
	return builtinLocale(locale)
}
