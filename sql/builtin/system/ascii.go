package system

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/charset"
)

// asciiTables has, for each encoding, the results of to_ascii for the bytes from 0x80 on. to_ascii reads each byte of a UTF-8
// text as a character of that encoding.
var asciiTables = map[string]string{
	"LATIN1":  `                                  cL Y  "Ca  -R     'u .,         AAAAACEEEEIIII NOOOOOxOUUUUYTBaaaaaaaceeeeiiii nooo           `,
	"LATIN2":  `                                 A L LS "SSTZ-ZZ a,l'ls ,sstz"zz  AAALCCCEEEEIIDDNNOOOOxRUUUUYTBraaaalccceeeeiiddnnoo           `,
	"LATIN9":  `                                  cL YS sCa  -R     Zu .z   EeY   AAAAACEEEEIIII NOOOOOxOUUUUYTBaaaaaaaceeeeiiii nooo           `,
	"WIN1250": `  ' "    %S<STZZ ` + "`" + `'"".--  s>stzz   L A  "CS  -RZ  ,l'u .,as L"lz  AAALCCCEEEEIIDDNNOOOOxRUUUUYTBraaaalccceeeeiiddnnoo           `,
}

func ascii(t function.Table) {
	convert := func(text string, set *charset.Set) (string, error) {
		table, ok := asciiTables[set.Name]
		if !ok {
			return "", pgerr.Newf(pgerr.FeatureNotSupported, "encoding conversion from %s to ASCII not supported", set.Name)
		}
		out := []byte(text)
		for i, c := range out {
			if c >= 0x80 {
				out[i] = table[c-0x80]
			}
		}
		return string(out), nil
	}
	t["to_ascii_default"] = function.Map1E(func(text string) (string, error) { return convert(text, charset.UTF8) })
	t["to_ascii_enc"] = function.Map2E(func(text string, id int32) (string, error) {
		set := charset.ByID(id)
		if set == nil {
			return "", pgerr.Newf(pgerr.UndefinedObject, "%d is not a valid encoding code", id)
		}
		return convert(text, set)
	})
	t["to_ascii_encname"] = function.Map2E(func(text, name string) (string, error) {
		set := charset.Find(name)
		if set == nil {
			return "", pgerr.Newf(pgerr.UndefinedObject, "%s is not a valid encoding name", name)
		}
		return convert(text, set)
	})
}
