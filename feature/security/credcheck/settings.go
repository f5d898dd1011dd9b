package credcheck

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

const prefix = "credcheck."

func settings() (list []ext.Setting) {
	add := func(name, kind, value, about string) {
		list = append(list, ext.Setting{Name: prefix + name, Kind: kind, Default: value, Context: "superuser", About: about})
	}
	number := func(name, value string, limit float64, about string) {
		add(name, "integer", value, about)
		list[len(list)-1].Max = limit
	}
	for _, pair := range [][2]string{{"username", "password"}, {"password", "username"}} {
		of, other := pair[0], pair[1]
		number(of+"_min_length", "1", math.MaxInt32, "Sets the fewest characters of a "+of+".")
		for _, c := range classes {
			number(of+"_min_"+c.name, "0", math.MaxInt32, "Sets the fewest "+c.plural+" of a "+of+".")
		}
		number(of+"_min_repeat", "0", math.MaxInt32, "Sets the longest run of one character in a "+of+"; 0 is no limit.")
		add(of+"_contain", "string", "", "Lists characters of which a "+of+" needs one.")
		add(of+"_not_contain", "string", "", "Lists characters that a "+of+" must not have.")
		add(of+"_contain_"+other, "bool", "on", "Refuses a "+of+" that contains the "+other+".")
		add(of+"_ignore_case", "bool", "off", "Ignores case in the rules for a "+of+".")
	}
	number("password_reuse_history", "0", maxHistory, "Sets how many of a role's last passwords it cannot use again.")
	number("password_reuse_interval", "0", 730, "Sets for how many days a password cannot be set again.")
	number("password_valid_until", "0", 36500, "Sets the fewest days until a password expires.")
	number("password_valid_max", "0", 36500, "Sets the most days until a password expires.")
	add("encrypted_password_allowed", "bool", "off", "Accepts hashed passwords, which cannot be checked.")
	add("whitelist", "string", "", "Lists the roles that are exempt from the rules.")
	for _, name := range []string{"max_auth_failure", "auth_delay_ms"} {
		add(name, "string", "0", "Not supported; see auth_delay.milliseconds.")
		list[len(list)-1].Check = func(value string) error {
			if value == "0" {
				return nil
			}
			return pgerr.Newf(pgerr.FeatureNotSupported, "%s is not supported", prefix+name).WithHint("Use auth_delay.milliseconds.")
		}
	}
	return list
}

// policy reads the rules from a session's settings.
type policy struct{ ext.Session }

func (p policy) text(name string) string { return p.Setting(prefix + name) }

func (p policy) on(name string) bool { return p.text(name) == "on" }

func (p policy) number(name string) int {
	n, _ := strconv.Atoi(p.text(name))
	return n
}

// applies reports whether any setting differs from its default, and the role is not exempt.
func (p policy) applies(role string) bool {
	return slices.ContainsFunc(ext.Find(extension).Settings, func(s ext.Setting) bool { return p.Setting(s.Name) != s.Default }) &&
		!slices.ContainsFunc(strings.Split(p.text("whitelist"), ","), func(name string) bool { return strings.TrimSpace(name) == role })
}
