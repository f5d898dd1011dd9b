package pgwire

import (
	"strings"

	"datapunk/internal/pgerr"
)

// switches maps the one-letter options of the postgres program, which a client may send too (PostgreSQL manual, 20.16), to
// their settings. Those that take a value end with =.
var switches = map[byte]string{
	'B': "shared_buffers=", 'e': "DateStyle=ISO, European", 'F': "fsync=off", 'h': "listen_addresses=", 'i': "listen_addresses=*", 'k': "unix_socket_directories=",
	'l': "ssl=on", 'N': "max_connections=", 'O': "allow_system_table_mods=on", 'p': "port=", 'P': "ignore_system_indexes=on", 's': "log_statement_stats=on",
	'S': "work_mem=", 'W': "post_auth_delay=",
}

// plans maps the arguments of -f to the settings that they turn off, and stats those of -t to the settings that they turn on.
var (
	plans = map[string]string{"s": "enable_seqscan", "i": "enable_indexscan", "o": "enable_indexonlyscan", "b": "enable_bitmapscan", "t": "enable_tidscan",
		"n": "enable_nestloop", "m": "enable_mergejoin", "h": "enable_hashjoin"}
	stats = map[string]string{"pa": "log_parser_stats", "pl": "log_planner_stats", "e": "log_executor_stats"}
)

// commandLine reads the options of a startup message, as -c name=value or --name=value.
func commandLine(text string, options map[string]string) error {
	words := optionWords(text)
	for i := 0; i < len(words); i++ {
		w := words[i]
		invalid := fatal(pgerr.SyntaxError, "invalid command-line argument for server process: %s", w).
			WithHint("Try \"postgres --help\" for more information.")
		if len(w) < 2 || w[0] != '-' {
			return invalid
		}
		letter, value := w[1], w[2:]
		takes := func() bool { // the value, which may be the next word
			if value == "" && i+1 < len(words) {
				i++
				value = words[i]
			}
			return value != ""
		}
		setting := switches[letter]
		switch {
		case letter == 'c' || letter == '-':
			if letter == 'c' && !takes() {
				return invalid
			}
			name, to, ok := strings.Cut(value, "=")
			if !ok {
				return fatal(pgerr.SyntaxError, "%s requires a value", w)
			}
			options[strings.ReplaceAll(name, "-", "_")] = to
		case letter == 'f' && takes() && plans[value[:1]] != "":
			options[plans[value[:1]]] = "off"
		case letter == 't' && takes() && statsOf(value) != "":
			options[statsOf(value)] = "on"
		case letter == 'd' && takes(): // the debug level
		case strings.HasSuffix(setting, "=") && takes():
			options[strings.TrimSuffix(setting, "=")] = value
		case setting != "" && !strings.HasSuffix(setting, "="):
			name, to, _ := strings.Cut(setting, "=")
			options[name] = to
			if value != "" { // further letters, as in -eF
				words[i] = "-" + value
				i--
			}
		default:
			return invalid
		}
	}
	return nil
}

// statsOf finds the setting of -t by the first letters of its value.
func statsOf(value string) string {
	for letters, setting := range stats {
		if strings.HasPrefix(value, letters) {
			return setting
		}
	}
	return ""
}

// optionWords splits at white space; a backslash takes the next character as it is.
func optionWords(text string) []string {
	var words []string
	word, inWord := []byte(nil), false
	for i := 0; i < len(text); i++ {
		switch ch := text[i]; {
		case ch == '\\' && i+1 < len(text):
			i++
			word, inWord = append(word, text[i]), true
		case ch == ' ' || ch == '\t' || ch == '\n':
			if inWord {
				words = append(words, string(word))
			}
			word, inWord = nil, false
		default:
			word, inWord = append(word, ch), true
		}
	}
	if inWord {
		words = append(words, string(word))
	}
	return words
}
