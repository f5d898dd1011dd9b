package auth

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
)

const maxURLBytes = 2000

// redirectPattern splits an element of redirect_urls into scheme, host and the rest.
var redirectPattern = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^([a-z][a-z0-9+.-]*)://([\w.:*\[\]-]*)(/[^\s#\\\[\]{}]*)?$`)
})

// parseRedirect returns nil unless a text is an absolute URL that browsers read as Go does.
func parseRedirect(text string) *url.URL {
	u, err := url.Parse(text)
	if err != nil || len(text) > maxURLBytes || u.Scheme == "" || u.User != nil || isWeb(u) && u.Hostname() == "" || !strings.HasPrefix(text[len(u.Scheme):], "://") ||
		strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r == '\\' }) || strings.ContainsFunc(u.Host, func(r rune) bool { return r > '~' }) ||
		slices.Contains(strings.Split(u.Path, "/"), "..") {
		return nil
	}
	return u
}

// allowsRedirect accepts the site's origin and what matches redirect_urls.
func (o *options) allowsRedirect(text string) bool {
	u, site := parseRedirect(text), parseRedirect(o.SiteURL)
	if u == nil {
		return false
	}
	if site != nil && u.Scheme == site.Scheme && strings.EqualFold(u.Host, site.Host) {
		return true
	}
	return slices.ContainsFunc(o.RedirectURLs, func(pattern string) bool {
		parts := redirectPattern().FindStringSubmatch(pattern)
		if parts == nil || parts[1] != u.Scheme || !matchGlob(strings.ToLower(parts[2]), strings.ToLower(u.Host)) {
			return false
		}
		path, actual := cmp.Or(parts[3], "/"), cmp.Or(u.EscapedPath(), "/")
		return parts[3] == "" && strings.HasSuffix(parts[2], "**") || matchGlob(path, actual) || matchGlob(path, actual+"?"+u.RawQuery)
	})
}

// matchGlob lets ** match anything, and * anything but a dot or slash.
func matchGlob(pattern, text string) bool {
	expression := strings.NewReplacer(`\*\*`, `.*`, `\*`, `[^./]*`).Replace(regexp.QuoteMeta(pattern))
	matched, _ := regexp.MatchString("^"+expression+"$", text)
	return matched
}

// destination returns where the client wants the browser to end up, if that is allowed, and otherwise the site.
func (c *call) destination() string {
	for _, wanted := range []string{c.query.Get("redirect_to"), c.in.RedirectTo, cleanText(c.HTTP.Referer())} {
		if c.config.allowsRedirect(wanted) {
			return wanted
		}
	}
	return c.config.SiteURL
}

// redirectTo adds parameters to a destination, which replace its own of the same names, and replaces its fragment if there is one.
func redirectTo(destination string, query, fragment url.Values) redirect {
	rest, oldFragment, _ := strings.Cut(destination, "#")
	if query != nil {
		base, own, _ := strings.Cut(rest, "?")
		merged, _ := url.ParseQuery(own)
		maps.Copy(merged, query)
		rest = base + "?" + merged.Encode()
	}
	if text := cmp.Or(fragment.Encode(), oldFragment); text != "" {
		rest += "#" + text
	}
	return redirect(rest)
}

// redirectError reports an error to the application: in the query for its server, and in the fragment for its client.
func (c *call) redirectError(destination string, err error) redirect {
	e := c.describe(err)
	values := url.Values{"error": {"access_denied"}, "error_code": {e.Code}, "error_description": {e.Message}}
	if e.Status >= http.StatusInternalServerError {
		values.Set("error", "server_error")
	}
	return redirectTo(destination, values, values)
}
