package shell

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"datapunk/internal/platform"
	"datapunk/sql/redact"
)

const (
	historyEntries    = 2000
	historyEntryBytes = 16 << 10
	storedLineBreak   = "\x01" // as in psql's file
)

// history holds whole statements. Those that may contain a secret stay in memory.
type history struct {
	path     string // empty if there is no file
	entries  []string
	entry    string // the lines of the unfinished statement
	warnings io.Writer
}

func historyPath() string {
	path, ok := os.LookupEnv("DATAPUNK_HISTORY")
	if !ok {
		path = "~/.datapunk_history"
	}
	return expandHome(path)
}

func openHistory(path string, warnings io.Writer) *history {
	h := &history{path: path, warnings: warnings}
	for _, line := range h.store("") {
		h.entries = append(h.entries, strings.ReplaceAll(strings.TrimSuffix(line, "\n"), storedLineBreak, "\n"))
	}
	return h
}

// secretHint covers what redact does not: backslash commands, and mistyped statements.
var secretHint = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)passw|secret|identified\s+by|\\set\s+\w*(pass|pw|token|key|credential)`)
})

func (h *history) finishEntry() {
	entry := strings.TrimRight(h.entry, spaces)
	if h.entry = ""; entry == "" || len(h.entries) > 0 && h.entries[len(h.entries)-1] == entry {
		return
	}
	h.entries = append(h.entries[max(len(h.entries)+1-historyEntries, 0):], entry)
	if entry[0] != ' ' && len(entry) <= historyEntryBytes && !secretHint().MatchString(entry) && !redact.Sensitive(entry) {
		h.store(strings.ReplaceAll(entry, "\n", storedLineBreak) + "\n")
	}
}

// store appends to the file and returns its lines. After a failure it warns once.
func (h *history) store(text string) []string {
	if h.path == "" {
		return nil
	}
	lines, err := appendCapped(h.path, text)
	if err != nil {
		fmt.Fprintln(h.warnings, "the history is not saved:", err)
		h.path = ""
	}
	return lines
}

// appendCapped locks the file, since several shells share it.
func appendCapped(path, text string) ([]string, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() { // such as /dev/null
		return nil, err
	}
	if err := cmp.Or(file.Chmod(0o600), platform.Lock(file)); err != nil {
		return nil, err
	}
	old, err := io.ReadAll(file)
	lines := slices.Collect(strings.Lines(string(old) + text))
	if err == nil && len(lines) > historyEntries {
		lines = lines[len(lines)-historyEntries*9/10:] // leaves room, so that rewrites are rare
		text, err = strings.Join(lines, ""), file.Truncate(0)
	}
	if err == nil {
		_, err = file.WriteString(text)
	}
	return lines, err
}

// Write implements readline.History. It ignores the single lines that the editor offers.
func (h *history) Write(string) (int, error) { return h.Len(), nil }

func (h *history) Len() int  { return len(h.entries) }
func (h *history) Dump() any { return h.entries }

func (h *history) GetLine(i int) (string, error) {
	if i < 0 || i >= len(h.entries) {
		return "", nil
	}
	return h.entries[i], nil
}
