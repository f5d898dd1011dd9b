// Package analyze turns texts into the lexemes that are looked for in them: a Tokenizer cuts a text, and
// the dictionaries that a Configuration has for a kind of token give each its lexemes.
//
// The Tokenizer answers as PostgreSQL's default parser does, quirks included, but for one: a text that ends
// behind a backslash within an open tag is read to its end.
package analyze

import (
	"iter"
	"slices"
	"sync"

	"datapunk/internal/ctype"
)

// Configuration says how texts are analyzed.
type Configuration struct {
	// Dictionaries are those to ask for each kind of token, in order. Kinds without any are passed over.
	Dictionaries [Entity + 1][]*Dictionary
	Ctype        ctype.Kind
}

// Analyzer is a configuration with a choice of its dictionaries' versions.
type Analyzer struct {
	Config  *Configuration
	Revised bool // as in Dictionary.Version
}

// Word is a lexeme at its position, which counts stop words too.
type Word struct {
	Lexeme   // without a Word: a stop word
	Position int
}

// Words gives the lexemes of a text, the first at the position behind after. tooLong is told of tokens
// that cannot be kept.
func (a Analyzer) Words(text string, after, longest int, tooLong func()) iter.Seq[Word] {
	return func(yield func(Word) bool) {
		r := readers.Get().(*Reader)
		defer func() {
			*r = Reader{}
			readers.Put(r)
		}()
		a.begin(r, text, longest, tooLong)
		for r.Next() {
			if !r.Known {
				continue
			}
			after++
			if len(r.Lexemes) == 0 && !yield(Word{Position: after}) {
				return
			}
			for _, l := range r.Lexemes {
				if l.Behind {
					after++
				}
				if !yield(Word{l, after}) {
					return
				}
			}
		}
	}
}

// Reader asks the dictionaries of a configuration for the tokens of a text.
type Reader struct {
	// Tokens are those that Next has come to: one, or those of a phrase with what is between them.
	Tokens []Token
	// Known tells whether a dictionary knows them, and Lexemes are what it makes of them.
	Known   bool
	Lexemes []Lexeme

	config  *Configuration
	revised bool
	text    Tokenizer
	longest int
	tooLong func()
	// ahead are tokens that were read to find phrases.
	ahead []Token
	// The first memory of the slices.
	tokenRoom  [2][2]Token
	lexemeRoom [2]Lexeme
}

// Read begins with a text. tooLong is told of tokens that have more than longest bytes, which are left out.
func (a Analyzer) Read(text string, longest int, tooLong func()) *Reader {
	return a.begin(new(Reader), text, longest, tooLong)
}

// readers are zero. Allocating one would be a tenth of the work for a short text.
var readers = sync.Pool{New: func() any { return new(Reader) }}

func (a Analyzer) begin(r *Reader, text string, longest int, tooLong func()) *Reader {
	r.config, r.revised, r.text, r.longest, r.tooLong = a.Config, a.Revised, *NewTokenizer(text, a.Config.Ctype), longest, tooLong
	r.Tokens, r.ahead, r.Lexemes = r.tokenRoom[0][:0], r.tokenRoom[1][:0], r.lexemeRoom[:0]
	return r
}

// Next goes on; it is false at the end of the text.
func (r *Reader) Next() bool {
	if !r.look(0) {
		return false
	}
	token, used := r.ahead[0], 1
	r.Known, r.Lexemes = false, r.Lexemes[:0]
	for _, d := range r.config.Dictionaries[token.Kind] {
		if d.phrases != nil {
			var found []Lexeme
			if found, used = r.phrase(d, token.Text); found != nil {
				r.Known, r.Lexemes = true, append(r.Lexemes, found...)
				break
			}
			used = 1
			continue
		}
		if r.Lexemes, r.Known = d.Version(r.revised).Lexemes(token.Text, r.Lexemes[:0]); !r.Known {
			continue
		}
		if !d.Filter || len(r.Lexemes) == 0 {
			break
		}
		token.Text, r.Known = r.Lexemes[0].Word, false
		r.Lexemes = r.Lexemes[:0]
	}
	r.Tokens = append(r.Tokens[:0], r.ahead[:used]...)
	r.ahead = append(r.ahead[:0], r.ahead[used:]...)
	return true
}

// look reads ahead to the token i, unless the text ends before.
func (r *Reader) look(i int) bool {
	for len(r.ahead) <= i {
		token, ok := r.text.Next()
		if !ok {
			return false
		}
		if len(token.Text) > r.longest {
			r.tooLong()
			continue
		}
		r.ahead = append(r.ahead, token)
	}
	return true
}

// phrase finds the longest phrase that a dictionary knows and that begins with a word, and how many tokens it has. What other
// dictionaries have to answer for ends it as if it had not begun.
func (r *Reader) phrase(d *Dictionary, word string) (found []Lexeme, used int) {
	m := d.Version(r.revised).phrases.begin()
	for i := 0; ; {
		list, more := m.next(word)
		if list != nil {
			found, used = list, i+1
		}
		if !more {
			return found, used
		}
		for i++; r.look(i) && len(r.config.Dictionaries[r.ahead[i].Kind]) == 0; i++ {
		}
		if i == len(r.ahead) {
			return found, used
		}
		if !slices.Contains(r.config.Dictionaries[r.ahead[i].Kind], d) {
			return nil, 0
		}
		word = r.ahead[i].Text
	}
}
