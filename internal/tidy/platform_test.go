package tidy

import (
	"regexp"
	"strings"
	"testing"

	"datapunk/internal/testsize"
)

var (
	systemSpecific = regexp.MustCompile(`\bsyscall\.[A-Z]\w*|"golang.org/x/sys/unix"|"/?(proc|sys)/(self|fs|meminfo|%d)|\bruntime\.GOOS [!=]=|(?m:^//go:build .*\b(linux|darwin|unix)\b)|-Wl,|__GLIBC__`)
	// portableSyscall matches errors, signals and the types that the standard library's interfaces mention.
	portableSyscall = regexp.MustCompile(`^syscall\.(E[A-Z0-9]+|SIG[A-Z0-9]+|Errno|Signal|Conn|RawConn|WaitStatus|O_NONBLOCK)$`)
	systemFile      = regexp.MustCompile(`_(linux|darwin)\.go$`)
	unequalMath     = regexp.MustCompile(`\bmath\.(Exp|Exp2|Log|Pow|Sinh|Cosh|Tanh|Erf|Erfc|Gamma)\b`)
)

// testSupport are the packages that no release contains.
var testSupport = []string{"bench/", "test/", "internal/testsize/", "kv/disk/disktest/", "server/nodetest/", "server/servertest/"}

func TestSystemCallsAreInPlatform(t *testing.T) {
	testsize.Slow(t)
	sources(t, func(path, text string) {
		if strings.HasSuffix(path, "_test.go") || under(path, testSupport) || strings.HasPrefix(path, "internal/platform/") {
			return
		}
		for _, use := range append(systemSpecific.FindAllString(text, -1), systemFile.FindAllString(path, -1)...) {
			if !portableSyscall.MatchString(use) {
				t.Errorf("%s: %s belongs in internal/platform, for Linux and macOS", path, use)
			}
		}
	})
}

func TestFloatsAreEqualOnAllProcessors(t *testing.T) {
	testsize.Slow(t)
	sources(t, func(path, text string) {
		if strings.HasSuffix(path, "_test.go") || under(path, testSupport) || strings.HasPrefix(path, "internal/fmath/") {
			return
		}
		for _, use := range unequalMath.FindAllString(text, -1) {
			t.Errorf("%s: the result of %s depends on the processor: use internal/fmath", path, use)
		}
	})
}
