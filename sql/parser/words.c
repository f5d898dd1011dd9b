#include <strings.h>

#include "parse.h"

/*
 * Words that are keywords since PostgreSQL 16 and 17, whose grammar the library has. In PostgreSQL 15 they are names like any
 * other: of types, of functions and, system_user too, of columns.
 */
static const char *const later[] = {
	"absent", "conditional", "empty", "error", "format", "json", "json_array", "json_arrayagg", "json_exists",
	"json_object", "json_objectagg", "json_query", "json_scalar", "json_serialize", "json_table", "json_value", "keep", "keys",
	"merge_action", "nested", "omit", "path", "plan", "quotes", "scalar", "source", "string", "system_user", "target",
	"unconditional",
};

/* ScanKeywordList (kwlookup.h). The scanner takes a word for the keyword whose number hash returns, if the two are equal. */
typedef struct {
	const char *words;
	const uint16_t *offsets;
	int (*hash)(const void *word, size_t length);
	int count, longest;
} keywords;

extern const keywords ScanKeywords;
int ScanKeywordLookup(const char *word, const keywords *list);

static keywords of_15;
static char is_later[1024]; /* by number of keyword */

static int matched, by, source, target; /* SOURCE and TARGET are keywords after MATCHED BY */
static __thread int last, second;       /* the two previous words */

/* number_in_15 returns a word's number in the list of keywords, or -1. The word is in the scanner's own copy of the text. */
static int number_in_15(const void *key, size_t length) {
	char *word = (char *)key;
	if (word[0] == '\xff') /* keywordMark of json.go, in place of the first letter */
		for (unsigned i = 0; i < sizeof later / sizeof *later; i++)
			if (strcasecmp(word + 1, later[i] + 1) == 0) {
				word[0] = later[i][0];
				return ScanKeywords.hash(word, length);
			}
	int number = ScanKeywordLookup(word, &ScanKeywords);
	int in_merge = second == matched && last == by && (number == source || number == target);
	second = last, last = number;
	return number >= 0 && is_later[number] && !in_merge ? -1 : number;
}

__attribute__((constructor)) static void number_later(void) {
	of_15 = ScanKeywords;
	of_15.hash = number_in_15;
	matched = ScanKeywordLookup("matched", &ScanKeywords);
	by = ScanKeywordLookup("by", &ScanKeywords);
	source = ScanKeywordLookup("source", &ScanKeywords);
	target = ScanKeywordLookup("target", &ScanKeywords);
	for (unsigned i = 0; i < sizeof later / sizeof *later; i++) {
		int number = ScanKeywordLookup(later[i], &ScanKeywords);
		if (number >= 0)
			is_later[number] = 1;
	}
}

/* keyword_list returns the keywords of PostgreSQL 17 or 15, for a new text. */
const void *keyword_list(int all_keywords) {
	last = second = -1;
	return all_keywords ? &ScanKeywords : &of_15;
}
