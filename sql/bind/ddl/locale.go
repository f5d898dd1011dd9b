package ddl

import (
	"cmp"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/types"
	"datapunk/types/collate"
)

func errRulesNeedICU() error {
	return pgerr.New(pgerr.InvalidObjectDefinition, "ICU rules cannot be specified unless locale provider is ICU")
}

// setICULocale completes a collation of the provider icu.
func (b *Binder) setICULocale(c *desc.Collation, locale string) error {
	isStandard := b.Collations() != 0
	if err := collate.CheckICU(locale); isStandard && err != nil {
		return pgerr.Unsupported("the ICU locale \"%s\"", locale).WithDetail("%v", err)
	} else if !isStandard && !collate.Understood(locale) {
		return pgerr.Unsupported("the ICU locale \"%s\"", locale)
	}
	if compat.CanonicalICULocales.In(b.Catalog.Level()) {
		var err error
		if locale, err = b.canonicalLocale(locale); err != nil {
			return err
		}
	}
	if c.Locale = collate.ExplicitFlags(locale); c.Locale != locale {
		c.Tag = locale
	}
	for _, old := range b.Collations().All() {
		if old.Provider == 'i' && !collate.IsNewer(old.OID) && (old.ICULocale == locale || old.ICULocale == "und" && c.Like == 0) {
			c.Like, c.Version = types.OID(old.OID), collate.VersionOf(old.OID)
		}
	}
	return nil
}

// canonicalLocale validates an ICU locale and converts it to a language tag.
func (b *Binder) canonicalLocale(locale string) (string, error) {
	tag, ok := collate.LanguageTag(locale)
	if !ok {
		return locale, b.invalidLocale("could not convert locale name \"%s\" to language tag: U_ILLEGAL_ARGUMENT_ERROR", locale)
	}
	if tag != locale {
		b.Report("NOTICE", pgerr.Newf(pgerr.SuccessfulCompletion, "using standard form \"%s\" for ICU locale \"%s\"", tag, locale))
	}
	if language, _, _ := strings.Cut(tag, "-"); !collate.KnownLanguage(language) {
		return tag, b.invalidLocale("ICU locale \"%s\" has unknown language \"%s\"", tag, language)
	}
	return tag, nil
}

// invalidLocale reports a problem with the severity of icu_validation_level.
func (b *Binder) invalidLocale(message string, args ...any) error {
	severity := "WARNING"
	if b.Settings != nil {
		severity = strings.TrimRight(strings.ToUpper(setting.ICUValidationLevel.In(b.Settings)), "12345")
	}
	if severity == "ERROR" {
		return pgerr.Newf(pgerr.InvalidParameterValue, message, args...)
	}
	if severity != "DISABLED" {
		b.Report(severity, pgerr.Newf(pgerr.Warning, message, args...))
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

// setDatabaseProvider checks the locale options of CREATE DATABASE, and sets the provider and the default collation that they
// ask for. The executor decides whether the template allows that collation.
func setDatabaseProvider(d *desc.Database, options map[string]string, template *desc.Database) (err error) {
	provider, icuLocale := "libc", ""
	if c := collate.Set(template.Collation).Locale(); c != nil && c.Provider == 'i' {
		provider, icuLocale = "icu", c.ICULocale
	} else if template.Builtin != "" {
		provider = "builtin"
	}
	set, locale := collate.CodePoints, cmp.Or(options["builtin_locale"], options["locale"], template.Builtin)
	switch provider = strings.ToLower(cmp.Or(options["locale_provider"], provider)); {
	case provider != "libc" && provider != "builtin" && provider != "icu":
		err = pgerr.Newf(pgerr.InvalidObjectDefinition, "unrecognized locale provider: %s", provider)
	case provider != "icu" && options["icu_locale"] != "":
		err = pgerr.New(pgerr.InvalidObjectDefinition, "ICU locale cannot be specified unless locale provider is ICU")
	case provider != "icu" && options["icu_rules"] != "":
		err = errRulesNeedICU()
	case provider != "builtin" && options["builtin_locale"] != "":
		err = pgerr.New(pgerr.InvalidObjectDefinition, "BUILTIN_LOCALE cannot be specified unless locale provider is builtin")
	case provider == "libc":
		set, err = libcDatabaseSet(d.Collate)
	case provider == "icu":
		set, err = icuDatabaseSet(cmp.Or(options["icu_locale"], options["locale"], icuLocale), options["icu_rules"])
	case locale == "":
		err = pgerr.New(pgerr.InvalidParameterValue, "LOCALE or BUILTIN_LOCALE must be specified")
	case locale == collate.UnicodeFast:
		err = pgerr.Unsupported("a database with locale %s", locale).WithHint("Use C.UTF-8, which has the same order.")
	default:
		d.Builtin, err = builtinLocale(locale)
	}
	d.Collation = types.OID(set)
	return err
}

func libcDatabaseSet(locale string) (collate.Set, error) {
	set, ok := collate.LibcSet(locale)
	if !ok {
		return 0, pgerr.Newf(pgerr.WrongObjectType, "invalid LC_COLLATE locale name: \"%s\"", locale).
			WithHint("Use a locale of pg_collation, or C to sort by code point.")
	}
	return set, nil
}

func icuDatabaseSet(locale, rules string) (collate.Set, error) {
	set, ok := collate.ICUSet(locale)
	switch {
	case locale == "":
		return 0, pgerr.New(pgerr.InvalidParameterValue, "ICU locale must be specified")
	case rules != "":
		return 0, pgerr.Unsupported("a database with ICU rules")
	case !ok:
		return 0, pgerr.Unsupported("a database with the ICU locale \"%s\"", locale).
			WithHint("Use a locale of pg_collation, and CREATE COLLATION for the columns that need options.")
	}
	return set, nil
}
