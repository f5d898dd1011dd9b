#ifdef __linux__ /* as encode.c */

#include <strings.h>
#include "guard.h"

__thread int allKeywords;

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

extern const char ScanKeywords; /* the library's list of keywords */
int __real_ScanKeywordLookup(const char *word, const void *list);

static char is_later[1024]; /* by number of keyword */

static int matched, by, source, target; /* SOURCE and TARGET are keywords after MATCHED BY */

__attribute__((constructor)) static void number_later(void) {
	matched = __real_ScanKeywordLookup("matched", &ScanKeywords);
	by = __real_ScanKeywordLookup("by", &ScanKeywords);
	source = __real_ScanKeywordLookup("source", &ScanKeywords);
	target = __real_ScanKeywordLookup("target", &ScanKeywords);
	for (unsigned i = 0; i < sizeof later / sizeof *later; i++) {
		int number = __real_ScanKeywordLookup(later[i], &ScanKeywords);
		if (number >= 0)
			is_later[number] = 1;
	}
}

/* A word's number in the list of keywords, -1 if it is none. */
int __wrap_ScanKeywordLookup(const char *word, const void *list) {
	if (word[0] == '\xff') /* keywordMark of json.go, in place of the first letter */
		for (unsigned i = 0; i < sizeof later / sizeof *later; i++)
			if (strcasecmp(word + 1, later[i] + 1) == 0)
				return __real_ScanKeywordLookup(later[i], list);
	int number = __real_ScanKeywordLookup(word, list);
	static __thread int last, second; /* the two previous words */
	int in_merge = second == matched && last == by && (number == source || number == target);
	second = last, last = number;
	return number >= 0 && is_later[number] && !in_merge && !allKeywords ? -1 : number;
}
#endif
