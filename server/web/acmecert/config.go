package acmecert

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/idna"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// maxDomains bounds the State, which every node reads often.
const maxDomains = 20

// Config is the settings datapunk.acme_*.
type Config struct {
	Domains                  []string
	Directory, Email, CAFile string
}

// ParseDomains reads names that commas or spaces separate, and returns them as clients send them.
func ParseDomains(text string) (names []string, err error) {
	for _, word := range strings.Fields(strings.ReplaceAll(text, ",", " ")) {
		name, err := idna.Lookup.ToASCII(strings.TrimSuffix(word, "."))
		if _, notAddress := netip.ParseAddr(name); err != nil || notAddress == nil || slices.Contains(strings.Split(name, "."), "") {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid entry \"%s\" in datapunk.acme_domains", word).
				WithHint("An entry is a host name, without a wildcard or port.")
		}
		names = sliceutil.AppendUnique(names, name)
	}
	if len(names) > maxDomains {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "datapunk.acme_domains can have at most %d names", maxDomains)
	}
	return names, nil
}

// CheckDirectory validates datapunk.acme_directory.
func CheckDirectory(text string) error {
	if u, err := url.Parse(text); text != "" && (err != nil || u.Scheme != "https" || u.Host == "") {
		return pgerr.New(pgerr.InvalidParameterValue, "datapunk.acme_directory must be an https URL")
	}
	return nil
}
