package anon

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"

	"datapunk/internal/pgerr"
)

// patterns lists the alternatives of each kind of value. # is a digit, and {kind} a value of another kind. Pseudonyms depend on
// these lists, so existing ones must not change.
var patterns = sync.OnceValue(func() map[string][]string {
	all := map[string][]string{}
	for kind, alternatives := range map[string]string{
		"first_name": "Ada|Ali|Amara|Ana|Arjun|Ben|Carla|Chen|Dana|David|Diego|Elena|Emil|Eva|Fatima|Felix|Grace|Hana|Hugo|Ida|Ivan|Jamal|Jana|Jon|" +
			"Kai|Kofi|Lara|Leo|Lina|Luca|Maya|Mei|Milan|Nadia|Nils|Noah|Olga|Omar|Paula|Priya|Ravi|Rosa|Sam|Sara|Theo|Uma|Vera|Wei|Yara|Zoe",
		"stem": "Alder|Ash|Bar|Bel|Birch|Black|Brad|Brook|Cald|Carl|Clay|Cran|Dal|Dun|East|El|Fair|Fen|Gar|Glen|Green|Had|Hart|Haw|Hol|Ken|King|" +
			"Lang|Lind|Mar|Mel|Mill|New|Nor|Oak|Pem|Rad|Red|Rock|Sand|Shel|Stan|Stone|Thorn|Wake|Wal|West|Whit|Win|York",
		"ending":    "berg|by|croft|dale|den|field|ford|gate|ham|hill|hurst|land|ley|man|more|ridge|son|ton|well|wood",
		"last_name": "{stem}{ending}",
		"name":      "{first_name} {last_name}",
		"city":      "{stem}bury|{stem}haven|{stem}port|{stem}ville|Lake {last_name}|Port {last_name}",
		"country": "Argentina|Australia|Brazil|Canada|Chile|Denmark|Egypt|Finland|France|Germany|Ghana|India|Indonesia|Ireland|Italy|Japan|Kenya|" +
			"Mexico|Morocco|Norway|Peru|Poland|Portugal|Spain|Sweden|Thailand|Vietnam",
		"company":  "{last_name} Ltd|{last_name} Group|{last_name} and {last_name}",
		"street":   "{last_name} Avenue|{last_name} Lane|{last_name} Road|{last_name} Street",
		"building": "1#|2#|1##|4##",
		"postcode": "#####",
		"address":  "{building} {street}, {postcode} {city}",
		"phone":    "2##-555-01##",
		"username": "{first_name}.{last_name}##########",
		"email":    "{username}@example.com|{username}@example.net|{username}@example.org",
		"ipv4":     "192.0.2.1##|198.51.100.1##|203.0.113.1##",
		"word":     "ad|aliqua|amet|dolor|dolore|elit|enim|et|ipsum|labore|lorem|magna|minim|quis|sed|sit|tempor|ut|veniam",
		"iban":     "##################",
		"siret":    "########",
		"card":     "400000#########",
	} {
		all[kind] = strings.Split(alternatives, "|")
	}
	return all
})

func generate(r *rand.Rand, kind string) (string, error) {
	if patterns()[kind] == nil {
		return "", pgerr.Newf(pgerr.InvalidParameterValue, "unknown kind of fake value \"%s\"", kind)
	}
	text := expand(r, "{"+kind+"}")
	switch kind {
	case "username", "email":
		text = strings.ToLower(text)
	case "card":
		text = withLuhnDigit(text)
	case "siret":
		text = withLuhnDigit(withLuhnDigit(text) + expand(r, "####"))
	case "iban":
		remainder := 0
		for _, digit := range text + "131400" { // DE00 as digits (ISO 13616)
			remainder = (remainder*10 + int(digit-'0')) % 97
		}
		text = fmt.Sprintf("DE%02d%s", 98-remainder, text)
	}
	return text, nil
}

func expand(r *rand.Rand, pattern string) string {
	var out strings.Builder
	for pattern != "" {
		first, rest := pattern[0], pattern[1:]
		switch first {
		case '#':
			out.WriteByte('0' + byte(r.IntN(10)))
		case '{':
			var kind string
			kind, rest, _ = strings.Cut(rest, "}")
			alternatives := patterns()[kind]
			out.WriteString(expand(r, alternatives[r.IntN(len(alternatives))]))
		default:
			out.WriteByte(first)
		}
		pattern = rest
	}
	return out.String()
}

func withLuhnDigit(digits string) string {
	sum := 0
	for i := range len(digits) {
		d := int(digits[len(digits)-1-i]-'0') * (2 - i%2)
		sum += d/10 + d%10
	}
	return fmt.Sprint(digits, (10-sum%10)%10)
}

// addGenerated appends the families fake_*, pseudo_* and dummy_* to the script.
func addGenerated(script string) string {
	var out strings.Builder
	define := func(name, kind string) {
		fmt.Fprintf(&out, "CREATE FUNCTION anon.%s() RETURNS text PARALLEL RESTRICTED RETURN anon.fake('%s');\n", name, kind)
	}
	for kind := range strings.FieldsSeq("address city company country email first_name iban last_name postcode siret") {
		define("fake_"+kind, kind)
		fmt.Fprintf(&out, `CREATE FUNCTION anon.pseudo_%[1]s(seed text, salt text DEFAULT NULL) RETURNS text STABLE PARALLEL RESTRICTED
			RETURN coalesce(anon.pseudo('%[1]s', seed, salt), anon.pseudo('%[1]s', seed));
			CREATE FUNCTION anon.pseudo_%[1]s(seed anyelement, salt text DEFAULT NULL) RETURNS text LANGUAGE sql STABLE PARALLEL RESTRICTED
			SET search_path = pg_catalog, pg_temp AS 'SELECT anon.pseudo_%[1]s(seed::text, salt)';`, kind)
	}
	for pair := range strings.FieldsSeq(`building_number:building cell_number:phone city_name:city company_name:company country_name:country
		credit_card_number:card first_name:first_name free_email:email ip:ipv4 ipv4:ipv4 last_name:last_name name:name phone_number:phone
		post_code:postcode safe_email:email street_name:street username:username word:word zip_code:postcode`) {
		name, kind, _ := strings.Cut(pair, ":")
		define("dummy_"+name, kind)
	}
	return script + out.String()
}
