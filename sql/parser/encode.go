package parser

// Trees are written by encode.c, words.c says which words are keywords, and guard.c watches the stack.

// #cgo linux LDFLAGS: -Wl,-wrap=protobuf_c_message_get_packed_size -Wl,-wrap=protobuf_c_message_pack -Wl,-wrap=ScanKeywordLookup
// #cgo linux LDFLAGS: -Wl,-wrap=pg_query_parse_protobuf -Wl,-wrap=pg_query_nodes_to_protobuf -Wl,-wrap=palloc
// #cgo linux LDFLAGS: -Wl,-wrap=check_stack_depth -Wl,-wrap=exprLocation
import "C"
