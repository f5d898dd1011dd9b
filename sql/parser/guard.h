#include <stddef.h>

/* stackBytes is how much stack a parsing may take on this thread. */
extern __thread size_t stackBytes;

/* guardStack ends the writing of a tree that has taken all of it. */
void guardStack(void);

/* allKeywords is set while a text is parsed with the keywords of PostgreSQL 17. */
extern __thread int allKeywords;
